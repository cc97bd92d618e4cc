using System.Collections.Immutable;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>The stored state of a user.</summary>
internal sealed record UserState : INamed
{
    /// <summary>The id of the root user, whose name is configured.</summary>
    public const uint RootId = 0;

    public required uint Id { get; init; }

    /// <summary>The name; empty for the root user, whose name is configured.</summary>
    public required string Name { get; init; }

    public ulong CreatedMicroseconds { get; init; }

    /// <summary>Whether the user can log in.</summary>
    public required bool IsActive { get; init; }

    /// <summary>A <see cref="PasswordHash"/>; empty for the root user until it changes its password.</summary>
    public string Password { get; init; } = "";

    /// <summary>
    /// Hash of the configured root password at the time of that change. If the configuration changes afterwards, the configured
    /// password applies again.
    /// </summary>
    public string ConfiguredPassword { get; init; } = "";

    /// <summary>The encoded permissions.</summary>
    public byte[] Permissions { get; init; } = [];

    public ImmutableArray<TokenState> Tokens { get; init; } = [];
}
