namespace Chirps.Rivals.Comparison;

/// <summary>SignalR on the mesh beside its Redis backplane. Only Chirps encrypts.</summary>
internal static class HubComparison
{
    public const string Name = "signalr";

    public static string RedisServer { get; } = Environment.GetEnvironmentVariable("CHIRPS_REDIS_SERVER") ?? "redis-server";

    public static async Task RunAsync(Contenders contenders, RowRunner runner)
    {
        Contender[] both = [await contenders.StartHubsAsync("Chirps", redisServer: null), await contenders.StartHubsAsync("Redis", RedisServer)];
        foreach (var (groups, warmUps) in ((int, int)[])[(10, 12), (50_000, 2)])
        {
            var ours = await both[0].Sender.MeasureAsync($"join {groups}");
            var theirs = await both[1].Sender.MeasureAsync($"join {groups}");
            Console.WriteLine($"\nSignalR: {ours.Count:N0} joins take {ours.Seconds:F2} s with Chirps, and {theirs.Seconds:F2} s with Redis");

            var title = $"SignalR, {groups:N0} groups with a client on each of two other instances";
            await runner.RunAsync(new Row(Name, $"{title}: 256 messages at a time", both, static (system, time) => system.Sender.MeasureAsync($"send 256 {time}")) { WarmUps = warmUps });
            await runner.RunAsync(new Row(Name, $"{title}: until both have it", both, static (system, time) => system.Sender.MeasureAsync($"send 1 {time}")) { ComparesTimes = true, WarmUps = 2 });
        }
    }
}
