using System.Security.Cryptography.X509Certificates;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded;

/// <summary>Which node a connection comes from, and which topics and stored offsets belong to a single node. Others can neither empty nor delete these.</summary>
internal interface IOwnership
{
    /// <summary>Returns the node that a certificate proves, or <see langword="null"/> if it proves none.</summary>
    string? NodeOf(X509Certificate? certificate);

    /// <summary>Returns the only node that may change a topic, or <see langword="null"/> if all may.</summary>
    string? OwnerOf(string topic);

    /// <summary>Returns the only node that may use a consumer's name, or <see langword="null"/> if all may.</summary>
    string? OwnerOf(IggyConsumer consumer);

    /// <summary>Whether a node may change everything: the host removes the inboxes of nodes that are gone.</summary>
    bool IsHost(string node);
}
