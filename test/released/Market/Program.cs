// A program as users wrote it against 0.6.0. This file is never edited: when it no longer compiles, the library is wrong.
using System.Data.Common;
using System.Threading.Channels;
using Chirps;
using Chirps.Consensus;
using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Postgres;
using Chirps.SignalR;
using Market;
using Npgsql;

switch (args)
{
    case ["store" or "resume", .. var rest]:
        await Stall.RunAsync(isStoring: args[0] == "store", rest);
        return;
    case ["postgres", .. var rest]:
        await Ledger.RunAsync(rest);
        return;
}

var builder = WebApplication.CreateBuilder(args);
builder.Configuration["Chirps:Mesh:QualifyAfter"] = "1m";
builder.Configuration["Chirps:Consensus:HangTimeout"] = "5m";
builder.Services.AddChirps(builder.Configuration, options => options.Backends.Iggy.SkipEarlierBroadcasts = true).AddChirpsConsensus();
builder.Services.AddSignalR().AddChirps(options => (options.CloseConnectionsAfterGap, options.WaitForSlowClients) = (true, true));
var app = builder.Build();
await app.StartAsync();
var mesh = app.Services.GetRequiredService<IMesh>();
var channels = app.Services.GetRequiredService<IDurableChannels>();

(await mesh.PublishAsync("prices", "3")).EnsureAccepted();
(await mesh.PublishAsync("prices", "free")).EnsureAccepted();
var prices = Channel.CreateUnbounded<int>();
var options = new ConsumeOptions
{
    Start = ConsumeStart.At(DateTimeOffset.UnixEpoch),
    WarnAfter = TimeSpan.FromMinutes(2),
    OutageExtension = TimeSpan.Zero,
    Retry = new RetryOptions { Decide = error => error is FormatException ? RetryDecision.DeadLetter : RetryDecision.After(TimeSpan.FromSeconds(1)) },
};
using (mesh.Consume<string>("prices", "board", (text, _, stop) => prices.Writer.WriteAsync(int.Parse(text), stop), options))
{
    Console.WriteLine($"price: {await prices.Reader.ReadAsync()}");
    await Wait.ForDeadLetterAsync(channels, "prices");
    Console.WriteLine($"paused: {await channels.PauseGroupAsync("prices", "board")}");
    var (repeated, skipped, isExact, _) = await channels.MoveGroupAsync("prices", "board", ReplayStart.Beginning, new GroupMoveSettings(IsPreview: true));
    Console.WriteLine($"a move repeats {repeated} and skips {skipped}: {isExact}");
    await channels.ResumeGroupAsync("prices", "board");
}

var (before, after, _) = await channels.SetPartitionsAsync("prices", 8, force: true);
Console.WriteLine($"partitions: {before} to {after}");

var leases = app.Services.GetRequiredService<ILeases>();
Console.WriteLine($"schedules: {(await leases.ListSchedulesAsync()).Count} {await leases.RetireScheduleAsync("absent")}");
await app.StopAsync();

namespace Market
{
    public static class Wait
    {
        public static async Task UntilAsync(Func<Task<bool>> condition)
        {
            while (!await condition())
            {
                await Task.Delay(100);
            }
        }

        public static Task ForStoreAsync(IDurableChannels channels) => UntilAsync(async () => channels.Status.IsConnected);

        public static Task ForDeadLetterAsync(IDurableChannels channels, string channel) => UntilAsync(async () => await channels.FindAsync($"{channel}.dead") is { Messages: > 0 });

        public static Task ForNoLagAsync(IDurableChannels channels, string channel, string group)
            => UntilAsync(async () => (await channels.LagAsync(channel)).Any(reader => reader.Consumer.EndsWith(group) && reader.Lag == 0));
    }

    /// <summary>Only compiled.</summary>
    public static class Others
    {
        public static IServiceCollection Add(IServiceCollection services, NpgsqlDataSource source)
            => services.AddChirpsPostgres("shop").AddChirpsPostgres(source).AddChirpsPostgres(provider => provider.GetRequiredService<NpgsqlDataSource>());

        public static async Task<Guid> InScopeAsync(IMesh mesh, DbConnection connection, MeshMessage<int> message)
            => await message.TryMarkHandledAsync(connection) ? await mesh.PublishAsync(connection, "orders", 1) : Guid.Empty;

        public static Task UploadAsync(IMesh mesh) => mesh.UseStreamAsync(new NodeId("b"), "files", stream => stream.WriteAsync(new byte[1]).AsTask());

        public static ScheduleOptions Retried { get; } = new() { Retry = new RetryOptions { AttemptsMax = 3 } };

        public static DateTimeOffset Since(ScheduledRun run) => run.MissedSince ?? run.DueAt;

        public static string? Busy(PartitionLag lag) => lag is { IsOwnerSilent: false, Running: { Key: var key } } ? $"{lag.Owner} {key}" : null;
    }
}
