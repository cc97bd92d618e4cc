namespace Chirps.Iggy.Protocol.Requests;

/// <summary>The credentials and description of a client. Not a record: its text form would put secrets into logs.</summary>
internal sealed class LoginRequest
{
    /// <summary>The user name; <see langword="null"/> for a token login.</summary>
    public string? User { get; init; }

    /// <summary>The password; <see langword="null"/> for a token login.</summary>
    public string? Password { get; init; }

    /// <summary>The personal access token; <see langword="null"/> for a password login.</summary>
    public string? Token { get; init; }

    /// <summary>The name of the client library. VSR only, where it must not be empty.</summary>
    public string SdkName { get; init; } = "";

    /// <summary>The version of the client library. The classic dialect does not send it with a token.</summary>
    public string SdkVersion { get; init; } = "";

    /// <summary>A description of the client. The classic dialect does not send it with a token.</summary>
    public string Context { get; init; } = "";

    /// <summary>32 random bytes that authenticate the session on further connections. 0.12 only.</summary>
    public ReadOnlyMemory<byte> Secret { get; init; }

    /// <summary>The offered protocol version: major, minor and patch in 12, 10 and 10 bits. VSR only.</summary>
    public uint ProtocolVersion { get; init; }
}
