namespace Chirps.Node.Credentials;

/// <summary>The progress of a change from one authority to the next.</summary>
public enum AuthorityStage
{
    /// <summary>No change is in progress.</summary>
    Settled,

    /// <summary>Stage 1 is done: nodes are to trust both authorities, and the old one issues.</summary>
    Announced,

    /// <summary>Stage 2 is done: nodes trust both authorities, and the new one issues.</summary>
    Issuing,
}
