using System.Globalization;
using System.Text;
using Chirps.Engine.State;

namespace Chirps.Consensus.Leases;

/// <summary>Runs work under a certain lease, as <see cref="ILeases.LeadAsync"/> does.</summary>
internal delegate Task LeaderRunner(Func<Lease, CancellationToken, Task> work);

/// <summary>Runs a shard under its lease, until the token says that the shard has moved or the node stops taking part.</summary>
internal delegate Task ShardRunner(int shard, string leaseName, LeaderRunner lead, CancellationToken moved);

/// <summary>Distributes numbered shards of work over the participating nodes. A lease for each shard prevents two nodes from running it while they see different members.</summary>
internal sealed class SharedWork(IMesh mesh, ILeases leases, ShardCount count, FailingShards failing, ShardRunner runShard, ConsensusLog log)
{
    private const string KeyPrefix = "share/";

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<int, (CancellationTokenSource Stop, Task Task)> _running = [];
    private readonly List<Task> _leaving = []; // the work of shards that another node takes over
    private volatile int _countInForce; // as last read; 0 before that
    private int _reportedCount;
    private long _viewNumber = -1;

    private string Key => KeyPrefix + count.Name;

    /// <exception cref="ArgumentException">The name is too long for a key-value, or the number is out of range.</exception>
    public static void Check(string name, int shards)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(shards, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(shards, ConsensusLimits.LeasesMax);
        if (Encoding.UTF8.GetByteCount(KeyPrefix + name) > StateSettings.KeyBytesMax)
        {
            throw new ArgumentException($"The name of shared work can have at most {StateSettings.KeyBytesMax - KeyPrefix.Length} bytes of UTF-8.", nameof(name));
        }
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // Bytes bypass the application's serializer, which knows only the application's types in a Native AOT program.
        var announcement = Encoding.UTF8.GetBytes(count.Own.ToString(CultureInfo.InvariantCulture));
        try
        {
            // A canceled write may still happen. If the key stayed, the other nodes would leave shards to this one for ever.
            if (await mesh.SetStateAsync(Key, announcement, cancellationToken: cancellationToken).ConfigureAwait(false) == StateOutcome.OverQuota)
            {
                throw new InvalidOperationException($"This node cannot take part in '{count.Name}', because its key-values would exceed Chirps:State:NodeBytesMax.");
            }

            while (true)
            {
                await FollowMembersAsync(cancellationToken).ConfigureAwait(false);
                await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
                ThrowIfFailed();
            }
        }
        finally
        {
            await mesh.DeleteStateAsync(Key, CancellationToken.None).ConfigureAwait(false);
            await failing.WithdrawAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var (stop, _) in _running.Values)
            {
                await stop.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await Task.WhenAll(_running.Values.Select(static one => one.Task).Concat(_leaving)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Shares the shards with the members that have the same number of them, while that number is in force.</summary>
    private async Task FollowMembersAsync(CancellationToken cancellationToken)
    {
        if (_countInForce != count.Own)
        {
            await MoveAsync(new OwnerView([]), cancellationToken).ConfigureAwait(false);
            _countInForce = await count.AgreeAsync(stored => MembersByCount().Contains(stored), cancellationToken).ConfigureAwait(false);
        }

        var (members, inForce) = (MembersByCount(), _countInForce);
        var other = members.Select(static group => group.Key).Append(inForce).Where(one => one != count.Own).DefaultIfEmpty().Max();
        if (other != 0 && other != _reportedCount)
        {
            log.LogShardCountsDiffer(count.Name, count.Own, other, inForce);
        }

        _reportedCount = other;
        if (inForce == count.Own)
        {
            await MoveAsync(new OwnerView(members[inForce]), cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Groups the members by the number of shards that they announce, which is 0 for those that do not take part.</summary>
    private ILookup<int, NodeId> MembersByCount() => mesh.Members.Where(OwnerView.IsIn).Select(static member => member.Id).ToLookup(member =>
    {
        if (!mesh.TryGetState<byte[]>(member, Key, out var announced))
        {
            return 0;
        }

        // Older nodes write the number with the application's serializer.
        return int.TryParse(announced, CultureInfo.InvariantCulture, out var shards) ? shards : count.Own;
    });

    private Task RunShardAsync(int shard, CancellationToken moved)
    {
        var leaseName = count.LeaseOf(shard);
        return runShard(shard, leaseName, work => leases.LeadAsync(leaseName, (lease, lost) => RunIfInForceAsync(work, lease, lost), moved), moved);
    }

    /// <summary>Another number may have come into force while this node was paused or cut off.</summary>
    private async Task RunIfInForceAsync(Func<Lease, CancellationToken, Task> work, Lease lease, CancellationToken lost)
    {
        var inForce = await count.AgreeAsync(static _ => true, lost).ConfigureAwait(false);
        if (inForce != count.Own)
        {
            _countInForce = inForce;
        }
        else if (lease.IsHeld)
        {
            await work(lease, lost).ConfigureAwait(false);
        }
    }

    private async Task MoveAsync(OwnerView view, CancellationToken cancellationToken)
    {
        var haveFailuresChanged = await failing.UpdateAsync(cancellationToken).ConfigureAwait(false);
        if (view.Number == _viewNumber && !haveFailuresChanged)
        {
            return;
        }

        _viewNumber = view.Number;
        for (var shard = 0; shard < count.Own; shard++)
        {
            var isHere = failing.RunsHere(shard, view);
            if (isHere && !_running.ContainsKey(shard))
            {
                var (number, stop) = (shard, CancellationTokenSource.CreateLinkedTokenSource(cancellationToken));
                _running[shard] = (stop, Task.Run(() => RunShardAsync(number, stop.Token), CancellationToken.None));
            }
            else if (!isHere && _running.Remove(shard, out var former))
            {
                // The next owner waits for the shard's lease until the work here has returned.
                await former.Stop.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                _leaving.RemoveAll(static task => task.IsCompleted);
                _leaving.Add(former.Task);
            }
        }
    }

    /// <summary>An exception in one shard ends all of them, as in <see cref="ILeases.LeadAsync"/>. Here, none has been asked to stop, so a cancellation is an exception too.</summary>
    private void ThrowIfFailed()
    {
        if (_running.Values.FirstOrDefault(static one => one.Task.IsFaulted || one.Task.IsCanceled).Task is { } failed)
        {
            failed.GetAwaiter().GetResult();
        }
    }
}
