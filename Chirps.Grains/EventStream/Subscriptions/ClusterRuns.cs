using Chirps.Iggy.StreamSubscriptions;

namespace Chirps.Grains.EventStream;

/// <summary>Decides which stored subscriptions apply, from the clusters that run now. Does no I/O.</summary>
/// <param name="Own">This cluster.</param>
/// <param name="Run">See <see cref="Cluster.TableCopy.Run"/>.</param>
/// <param name="Others">The other running clusters.</param>
internal readonly record struct ClusterRuns(string Own, long Run, string[] Others)
{
    /// <summary>Equal for the subscriptions to one stream that a program would make again.</summary>
    public static (GrainId, string) PurposeOf(ExplicitRecord record) => (record.Grain(), record.Filter);

    /// <summary>Whether all silos of the cluster that made a subscription have stopped since. A program that expects to have lost it subscribes again.</summary>
    public bool IsInherited(ExplicitRecord record) => record.Cluster == Own ? record.Run < Run : !Others.Contains(record.Cluster);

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
}
