using Chirps.Iggy.Durable;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.LifeCycle;

/// <summary>A call of each public method that takes a token, with its result on a node that has stopped or left.</summary>
internal static class PublicCalls
{
    public const string Name = "x";
    public const string Canceled = "canceled";
    public const string Disposed = nameof(ObjectDisposedException);
    public const string Done = "done";
    public const string OwnStop = "names this node";

    private const string Stopping = nameof(SendFailure.Stopping);

    public static Call[] Of(IHost host, NodeId other)
    {
        var (mesh, leases) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<ILeases>());
        var (values, owners) = (host.Services.GetRequiredService<IAgreedValues>(), host.Services.GetRequiredService<IOwners>());
        var (profiles, channels) = (Enum.GetValues<MessageProfile>(), host.Services.GetRequiredService<IDurableChannels>());
        return
        [
            .. profiles.Select(profile => new Call($"IMesh.SendToAsync {profile}", token => mesh.SendToAsync(other, 1, profile, Name, null, token).AsTask(), Stopping)),
            .. profiles.Select(profile => new Call($"IMesh.SendToAsync {profile} to itself", token => mesh.SendToAsync(mesh.Self.Id, 1, profile, Name, null, token).AsTask(), Stopping)),
            .. profiles.Select(profile => new Call($"IMesh.BroadcastAsync {profile}", token => mesh.BroadcastAsync(1, profile, Name, null, token).AsTask(), Stopping)),
            new("IMesh.EmitAsync", token => mesh.EmitAsync(1, MessageProfile.Ephemeral, Name, null, token).AsTask(), Stopping),
            new("IMesh.PublishAsync", token => mesh.PublishAsync(Name, 1, null, token).AsTask(), Stopping) { AfterLeave = nameof(SendFailure.None) },
            new("IMesh.PublishAtAsync", token => mesh.PublishAtAsync(Name, 1, DateTimeOffset.UtcNow.AddDays(3), null, token), OwnStop) { AfterLeave = Done },
            new("IMesh.CancelDelayedAsync", token => mesh.CancelDelayedAsync(new DelayedMessage(Guid.CreateVersion7()), token), OwnStop) { AfterLeave = Done },
            new("IMesh.ReplayAsync", token => ReadAsync(mesh.ReplayAsync<int>(Name, null, token)), OwnStop) { AfterLeave = Done },
            new("IMesh.SubscribeAsync", token => ReadAsync(mesh.SubscribeAsync<int>(Name, token)), Done) { AfterLeave = null },
            new("IMesh.RequestAsync", token => mesh.RequestAsync<int, int>(other, 1, Name, cancellationToken: token), OwnStop),
            new("IMesh.RequestAnyAsync", token => mesh.RequestAnyAsync<int, int>(Name, 1, cancellationToken: token), OwnStop),
            new("IMesh.RequestAllAsync", token => ReadAsync(mesh.RequestAllAsync<int, int>(Name, 1, cancellationToken: token)), Done),
            new("IMesh.OpenStreamAsync", token => mesh.OpenStreamAsync(other, Name, token), OwnStop),
            new("IMesh.UseStreamAsync", token => mesh.UseStreamAsync(other, Name, static _ => Task.CompletedTask, token), OwnStop),
            new("IMesh.SetStateAsync", token => mesh.SetStateAsync("new", 1, null, token), Disposed) { AfterLeave = Done },
            new("IMesh.DeleteStateAsync", token => mesh.DeleteStateAsync(Name, token), Disposed) { AfterLeave = Done },
            new("IMesh.WatchStateAsync", token => ReadAsync(mesh.WatchStateAsync("", withCurrent: true, token)), Done),
            new("IMesh.WatchMembershipAsync", token => ReadAsync(mesh.WatchMembershipAsync(withCurrent: true, token)), Done),
            new("IMesh.WatchReadyMembersAsync", token => ReadAsync(mesh.WatchReadyMembersAsync(null, token)), Done),
            new("IMesh.JoinAsync", token => mesh.JoinAsync([mesh.Self.Address], token), nameof(InvalidOperationException)),
            new("ILeases.AcquireAsync", token => leases.AcquireAsync(Name, token), Disposed),
            new("ILeases.TryAcquireAsync", token => leases.TryAcquireAsync(Name, default, token), Disposed),
            new("ILeases.LeadAsync", token => leases.LeadAsync(Name, static (_, _) => Task.CompletedTask, token), Canceled) { AfterLeave = null },
            new("ILeases.ShareAsync", token => leases.ShareAsync(Name, 1, static (_, _, _) => Task.CompletedTask, token), Canceled) { AfterLeave = null },
            new("ILeases.ScheduleAsync", token => leases.ScheduleAsync(Name, "0 3 * * *", static (_, _) => Task.CompletedTask, token), Canceled) { AfterLeave = null },
            new("ILeases.WatchAsync", token => ReadAsync(leases.WatchAsync(Name, token)), Disposed),
            new("ILeases.ListAsync", leases.ListAsync, Disposed),
            new("ILeases.ListSchedulesAsync", leases.ListSchedulesAsync, Disposed),
            new("ILeases.RetireScheduleAsync", token => leases.RetireScheduleAsync(Name, token), Disposed),
            new("ILeases.RevokeAsync", token => leases.RevokeAsync(Name, token), Disposed),
            new("IAgreedValues.ReadAsync", token => values.ReadAsync(Name, token), Disposed),
            new("IAgreedValues.WriteAsync", token => values.WriteAsync(Name, new byte[1], 0, token), Disposed),
            new("IAgreedValues.WatchAsync", token => ReadAsync(values.WatchAsync(Name, token)), Disposed),
            new("IOwners.RequestAsync", token => owners.RequestAsync<int, int>(Name, 1, Name, cancellationToken: token), OwnStop),
            new("IOwners.WatchAsync", token => ReadAsync(owners.WatchAsync(token)), Done) { AfterLeave = null },
            new("IDurableChannels.EmptyAsync", token => channels.EmptyAsync(Name, token), OwnStop) { AfterLeave = null },
            new("IDurableChannels.DeleteAsync", token => channels.DeleteAsync(Name, token), OwnStop) { AfterLeave = null },
            new("IMesh.LeaveAsync", mesh.LeaveAsync, Done),
        ];
    }

    /// <summary>Describes how a call ends.</summary>
    public static async Task<string> ResultAsync(Task call)
    {
        try
        {
            await call.WaitAsync(MeshFixture.WaitTimeout);
            return call switch
            {
                Task<SendReceipt> sent => $"{(await sent).Reason}",
                Task<BroadcastReceipt> sent => $"{((await sent).Stored ?? (await sent).Members[0].Receipt).Reason}",
                Task<EmitReceipt> sent => $"{(await sent).Failed[0].Receipt.Reason}",
                _ => Done,
            };
        }
        catch (Exception exception)
        {
            return exception switch
            {
                OperationCanceledException => Canceled,
                InvalidOperationException or TimeoutException => exception.GetType().Name,
                _ when exception.Message.Contains("this node has stopped", StringComparison.OrdinalIgnoreCase) => OwnStop,
                _ => exception.Message,
            };
        }
    }

    private static async Task ReadAsync<T>(IAsyncEnumerable<T> items) => await items.AnyAsync();

    internal sealed record Call(string Method, Func<CancellationToken, Task> Start, string AfterStop)
    {
        /// <summary>The result after <see cref="IMesh.LeaveAsync"/>; <see langword="null"/> if it is not checked.</summary>
        public string? AfterLeave { get; init; } = AfterStop;
    }
}
