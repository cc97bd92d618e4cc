namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>The versions of the VSR protocol that a server accepts.</summary>
/// <param name="Oldest">The oldest version; 0 if the server does not report it.</param>
/// <param name="Newest">The newest version; 0 if the server does not report it.</param>
internal readonly record struct VersionWindow(uint Oldest, uint Newest)
{
    /// <summary>The versions that this library accepts as a server and offers as a client.</summary>
    public static VersionWindow Ours { get; } = new(VsrDialect.ProtocolVersion, VsrDialect.Newest);

    /// <summary>Returns the range in readable form.</summary>
    public override string ToString() => Oldest == Newest ? VsrDialect.Text(Newest) : $"{VsrDialect.Text(Oldest)} to {VsrDialect.Text(Newest)}";
}
