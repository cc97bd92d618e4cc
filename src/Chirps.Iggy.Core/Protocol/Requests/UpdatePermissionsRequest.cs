using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Replaces the permissions of a user.</summary>
/// <param name="user">The user.</param>
/// <param name="permissions">The encoded permissions; empty for none.</param>
internal readonly struct UpdatePermissionsRequest(IggyIdentifier user, ReadOnlyMemory<byte> permissions) : IRequest<UpdatePermissionsRequest>
{
    /// <summary>The user.</summary>
    public IggyIdentifier User { get; } = user;

    /// <summary>The encoded permissions; empty for none.</summary>
    public ReadOnlyMemory<byte> Permissions { get; } = permissions;

    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        User.Write(buffer);
        buffer.WriteFlag(!Permissions.IsEmpty);
        if (!Permissions.IsEmpty)
        {
            buffer.WriteLongBytes(Permissions.Span);
        }
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out UpdatePermissionsRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        ReadOnlySpan<byte> permissions = default;
        if (!IggyIdentifier.TryRead(ref reader, out var user) || !reader.TryReadFlag(out var hasPermissions) || (hasPermissions && !reader.TryReadLongBytes(out permissions)))
        {
            return false;
        }

        request = new UpdatePermissionsRequest(user, permissions.ToArray());
        return true;
    }
}
