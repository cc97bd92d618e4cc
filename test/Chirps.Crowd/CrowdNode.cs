using System.Collections.Concurrent;
using System.Diagnostics;
using Chirps.Benchmarks.Membership;

namespace Chirps.Crowd;

/// <summary>Records what one node sees, and answers the questions of the benchmark.</summary>
internal sealed class CrowdNode : IDisposable
{
    private const string Topic = "traffic";

    private static readonly TimeSpan _waitMax = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan _sendPeriod = TimeSpan.FromMilliseconds(200);

    private readonly IMesh _mesh;
    private readonly CancellationToken _stopping;
    private readonly MeterTotal _packets = new("chirps.transport.packets.sent");
    private readonly MeterTotal _connections = new("chirps.transport.connections.active");

    /// <summary>When each event first happened. All processes of a machine share the clock of <see cref="Stopwatch"/>.</summary>
    private readonly ConcurrentDictionary<string, TaskCompletionSource<long>> _events = [];
    private long _falseDeaths;
    private long _delivered;
    private long _undelivered;

    public CrowdNode(IMesh mesh, CancellationToken stopping)
    {
        (_mesh, _stopping) = (mesh, stopping);
        mesh.Subscribe<byte[]>(Topic, static (_, _, _) => default);
        _ = WatchMembersAsync();
        _ = WatchKeysAsync();
    }

    public async Task<long[]> AnswerAsync(string question)
    {
        switch (question.Split(' ', 2))
        {
            case ["when", var name]:
                return [await Event(name).Task.WaitAsync(_waitMax)];
            case ["set", var key]:
                await _mesh.SetStateAsync(key, "value");
                return [0];
            case ["send"]:
                _ = SendAsync();
                return [0];
            case ["alive"]:
                return [_mesh.Members.Count(static member => member.State == MemberState.Alive)];
            case ["totals"]:
                return [Environment.CpuUsage.TotalTime.Ticks, Environment.WorkingSet, _packets.Value, _connections.Value, _falseDeaths, _delivered, _undelivered, GC.GetTotalPauseDuration().Ticks];
            default:
                throw new ArgumentException($"Unknown question: {question}");
        }
    }

    public void Dispose()
    {
        _packets.Dispose();
        _connections.Dispose();
    }

    private TaskCompletionSource<long> Event(string name) => _events.GetOrAdd(name, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously));

    private void Record(string name) => Event(name).TrySetResult(Stopwatch.GetTimestamp());

    private async Task WatchMembersAsync()
    {
        HashSet<NodeId> present = [_mesh.Self.Id];
        await foreach (var change in _mesh.WatchMembershipAsync(withCurrent: true, _stopping))
        {
            var member = change.Member;
            _ = member.State is MemberState.Alive or MemberState.Suspect ? present.Add(member.Id) : present.Remove(member.Id);
            Record($"members {present.Count}");
            Record($"{member.State} {member.Id}");
            if (member.State == MemberState.Dead && !member.Id.ToString().StartsWith("victim", StringComparison.Ordinal))
            {
                _falseDeaths++;
            }
        }
    }

    private async Task WatchKeysAsync()
    {
        await foreach (var change in _mesh.WatchStateAsync("key", _stopping))
        {
            Record(change.Key);
        }
    }

    /// <summary>Sends Control messages to random members that are ready.</summary>
    private async Task SendAsync()
    {
        var payload = new byte[256];
        using var timer = new PeriodicTimer(_sendPeriod);
        while (await timer.WaitForNextTickAsync(_stopping))
        {
            var members = _mesh.ReadyMembers();
            var receipt = await _mesh.SendToAsync(members[Random.Shared.Next(members.Count)].Id, payload, MessageProfile.Control, Topic, cancellationToken: _stopping);
            Interlocked.Increment(ref receipt.IsAccepted ? ref _delivered : ref _undelivered);
        }
    }
}
