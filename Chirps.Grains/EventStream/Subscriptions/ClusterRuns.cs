using Chirps.Channels.StreamSubscriptions;

namespace Chirps.Grains.EventStream;

/// <summary>Decides which stored subscriptions apply, from the clusters that run now. Does no I/O.</summary>
/// <param name="Own">This cluster.</param>
/// <param name="Run">See <see cref="Cluster.TableCopy.Run"/>.</param>
/// <param name="Others">The other running clusters.</param>
internal readonly record struct ClusterRuns(string Own, long Run, ClusterRun[] Others)
{
    /// <summary>Equal for the subscriptions to one stream that a program would make again.</summary>
    public static (GrainId, string) PurposeOf(ExplicitRecord record) => (record.Grain(), record.Filter);

    /// <summary>Whether all silos of the cluster that made a subscription have stopped since. A program that expects to have lost it subscribes again.</summary>
    public bool IsInherited(ExplicitRecord record) => record.Run < (record.Cluster == Own ? Run : RunOf(record.Cluster));

    /// <summary>Leaves out the inherited subscriptions of clients, and those that their grain has made again.</summary>
    public ExplicitRecord[] Applying(ExplicitRecord[] ofStream)
    {
        var runs = this;
        return Array.Exists(ofStream, IsInherited) ? [.. ofStream.GroupBy(PurposeOf).SelectMany(Latest)] : ofStream;

        IEnumerable<ExplicitRecord> Latest(IEnumerable<ExplicitRecord> alike)
        {
            var (current, last) = (alike.Where(one => !runs.IsInherited(one)).ToArray(), alike.MaxBy(static one => one.Run)!);
            return current.Length > 0 || last.Grain().IsClient() ? current : alike.Where(one => one.Cluster == last.Cluster && one.Run == last.Run);
        }
    }

    /// <summary>Returns the subscriptions that <see cref="Applying"/> leaves out for one that began later, each with that successor.</summary>
    public static IEnumerable<(ExplicitRecord Record, ExplicitRecord Successor)> Superseded(ExplicitRecord[] ofStream, ExplicitRecord[] applying)
        => from hidden in ofStream.Except(applying)
           let successor = applying.Where(one => PurposeOf(one) == PurposeOf(hidden)).MinBy(static one => one.After)
           where successor?.After.Sequence > hidden.After.Sequence && !hidden.Grain().IsClient()
           select (hidden, successor);

    private long RunOf(string cluster) => Array.Find(Others, other => other.Cluster == cluster)?.Run ?? long.MaxValue;
}

/// <summary>A running cluster. Deployments that alternate between two ids differ only in their run.</summary>
internal sealed record ClusterRun(string Cluster, long Run);
