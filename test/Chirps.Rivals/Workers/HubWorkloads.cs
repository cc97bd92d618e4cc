using System.Diagnostics;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;

namespace Chirps.Rivals.Workers;

/// <summary>Sends to groups in turn. This process also runs the clients, which connect to the other instances, so it sees when a message has arrived.</summary>
internal sealed class HubWorkloads(IHubClients hub, WorkerSettings settings)
{
    private const int ClientsPerInstance = 10;
    private const int MembersPerGroup = HubInstance.Count - 1;

    private static readonly string _body = new('x', Bodies.Size);

    private HubConnection[]? _clients;
    private Arrival[] _arrivals = [];
    private string[] _groups = [];
    private long _sent;

    /// <summary>Gives each of so many groups one member on each other instance.</summary>
    public async Task<Measurement> JoinAsync(int groups)
    {
        _clients ??= await Task.WhenAll(Enumerable.Range(0, MembersPerGroup * ClientsPerInstance).Select(index => ConnectAsync(1 + (index / ClientsPerInstance))));
        _groups = [.. Enumerable.Range(0, groups).Select(static number => $"group-{number}")];
        var watch = Stopwatch.StartNew();
        await Task.WhenAll(_clients.Select(async (client, index) =>
        {
            foreach (var some in _groups.Where((_, number) => number % ClientsPerInstance == index % ClientsPerInstance).Chunk(50))
            {
                await client.InvokeAsync(nameof(HubInstance.GroupHub.Join), some);
            }
        }));
        return Measurement.Of(groups * MembersPerGroup, watch.Elapsed, [], allocated: 0);
    }

    public async Task<Measurement> SendAsync(int concurrency, TimeSpan time)
    {
        _arrivals = new Arrival[concurrency];
        var (watch, allocated) = (Stopwatch.StartNew(), GC.GetTotalAllocatedBytes());
        var senders = await Task.WhenAll(Enumerable.Range(0, concurrency).Select(sender => RepeatAsync(sender, watch, time))).WaitAsync(time + WorkerProcess.Timeout);
        return Measurement.Of(senders.Sum(static delays => delays.Count), watch.Elapsed, [.. senders.SelectMany(static delays => delays)], GC.GetTotalAllocatedBytes() - allocated);
    }

    private async Task<List<double>> RepeatAsync(int sender, Stopwatch watch, TimeSpan time)
    {
        var delays = new List<double>();
        while (watch.Elapsed < time)
        {
            var arrival = new Arrival();
            _arrivals[sender] = arrival;
            await hub.Group(_groups[Interlocked.Increment(ref _sent) % _groups.Length]).SendAsync("message", sender, _body);
            delays.Add((await arrival.Task).TotalMicroseconds);
        }

        return delays;
    }

    private async Task<HubConnection> ConnectAsync(int instance)
    {
        var client = new HubConnectionBuilder().WithUrl($"http://127.0.0.1:{settings.Ports[instance]}/hub").Build();
        client.On<int, string>("message", (sender, _) => _arrivals[sender].Count());
        await client.StartAsync();
        return client;
    }

    /// <summary>Completes with the delay of a message when all members of its group have it.</summary>
    private sealed class Arrival() : TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private readonly long _sentAt = Stopwatch.GetTimestamp();
        private int _count;

        public void Count()
        {
            if (Interlocked.Increment(ref _count) == MembersPerGroup)
            {
                SetResult(Stopwatch.GetElapsedTime(_sentAt));
            }
        }
    }
}
