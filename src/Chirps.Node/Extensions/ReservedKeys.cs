using Chirps.Node.Credentials;

namespace Chirps.Node;

/// <summary>The key-values that an application cannot write. Other members act on them, so they are reserved even on a node that does not run their extension.</summary>
internal static class ReservedKeys
{
    /// <summary>What a node knows about the voters of leases and agreed values.</summary>
    public const string Voter = "chirps/voter";

    /// <summary>The address of the server of Durable messages. All keys below this one are reserved too.</summary>
    public const string Iggy = "chirps/iggy";

    /// <summary>When the store of that server was created.</summary>
    public const string IggyStore = Iggy + "/store";

    /// <summary>The prefix of the keys with which silos announce their stream providers.</summary>
    public const string StreamProviders = Iggy + "/streams/";

    /// <summary>The prefix of the keys with which one node reports work that waits in the store.</summary>
    public const string StoreProblems = Iggy + "/problems/";

    /// <summary>Set while the node that should measure that work cannot reach the store.</summary>
    public const string CutOff = Iggy + "/cut-off";

    /// <summary>The prefix of the keys that name the shards which keep failing on a node.</summary>
    public const string FailingShards = "chirps/failing-shards/";

    public static bool Contains(string key)
        => key is MeshNode.QuicAddressKey or MemberLabels.Key or MemberDisk.Key or MemberStanding.Key or Voter or Iggy
            || key.StartsWith(Iggy + "/", StringComparison.Ordinal)
            || key.StartsWith(FailingShards, StringComparison.Ordinal)
            || key.StartsWith(SharedSettings.Prefix, StringComparison.Ordinal)
            || NodeCertificates.IsReserved(key);
}
