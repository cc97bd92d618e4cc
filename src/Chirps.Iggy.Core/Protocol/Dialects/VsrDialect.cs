namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>
/// The VSR dialect in one of its versions: 0.11.0 (servers 0.9), or 0.12.0 to 0.12.2 (servers 0.10). All versions share the frame
/// layout; the login states the version.
/// </summary>
internal sealed class VsrDialect : IIggyDialect
{
    /// <summary>Protocol 0.11.0: major, minor and patch in 12, 10 and 10 bits.</summary>
    public const uint ProtocolVersion = 11 << PatchBits;

    /// <summary>Protocol 0.12.0.</summary>
    public const uint Version12 = 12 << PatchBits;

    /// <summary>Protocol 0.12.1, in which fetches replace waits for several partitions.</summary>
    public const uint Version121 = Version12 + 1;

    /// <summary>Protocol 0.12.2, the newest supported version, in which partition records list their replicas.</summary>
    public const uint Newest = Version12 + 2;

    private const int PatchBits = 10;
    private const uint PartMask = (1 << PatchBits) - 1;

    private static readonly VsrDialect[] _all = [new(ProtocolVersion, "0.9.0"), new(Version12, "0.10.0"), new(Version121, "0.10.0"), new(Newest, "0.10.0")];

    private VsrDialect(uint version, string serverVersion)
    {
        Version = version;
        ServerVersion = serverVersion;
        Frames = new VsrFrames(version);
        Bodies = new VsrBodies(version);
        Messages = new VsrMessages(version);
    }

    /// <summary>Protocol 0.11.0.</summary>
    public static VsrDialect Instance => _all[0];

    /// <summary>The newest supported version.</summary>
    public static VsrDialect Latest => _all[^1];

    /// <inheritdoc/>
    public IggyDialect Kind => IggyDialect.Vsr;

    /// <inheritdoc/>
    public uint Version { get; }

    /// <inheritdoc/>
    public string ServerVersion { get; }

    /// <inheritdoc/>
    public IFrameCodec Frames { get; }

    /// <inheritdoc/>
    public IBodyCodec Bodies { get; }

    /// <inheritdoc/>
    public IMessageCodec Messages { get; }

    /// <summary>Returns the dialect of a protocol version; <see langword="null"/> if it is not supported. All patch versions of 0.11 are equivalent.</summary>
    public static VsrDialect? Of(uint version)
        => version >> PatchBits == ProtocolVersion >> PatchBits ? Instance : Array.Find(_all, dialect => dialect.Version == version);

    /// <summary>Returns the newest supported version that a server accepts.</summary>
    /// <param name="oldest">The oldest version that the server accepts.</param>
    /// <param name="newest">The newest version that the server accepts.</param>
    public static VsrDialect? Within(uint oldest, uint newest) => Array.FindLast(_all, dialect => dialect.Version >= oldest && dialect.Version <= newest);

    /// <summary>Formats a version as major.minor.patch.</summary>
    public static string Text(uint version) => $"{version >> (2 * PatchBits)}.{(version >> PatchBits) & PartMask}.{version & PartMask}";
}
