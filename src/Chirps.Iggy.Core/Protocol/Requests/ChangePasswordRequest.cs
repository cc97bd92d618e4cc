using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Changes a password. Not a record: its text form would put passwords into logs.</summary>
/// <param name="user">The user.</param>
/// <param name="oldPassword">The current password.</param>
/// <param name="newPassword">The new password.</param>
internal readonly struct ChangePasswordRequest(IggyIdentifier user, string oldPassword, string newPassword) : IRequest<ChangePasswordRequest>
{
    /// <summary>The user.</summary>
    public IggyIdentifier User { get; } = user;

    /// <summary>The current password.</summary>
    public string OldPassword { get; } = oldPassword;

    /// <summary>The new password.</summary>
    public string NewPassword { get; } = newPassword;

    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        User.Write(buffer);
        buffer.WriteName(OldPassword);
        buffer.WriteName(NewPassword);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out ChangePasswordRequest request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!IggyIdentifier.TryRead(ref reader, out var user)
            || !reader.TryReadName(out var oldPassword)
            || !reader.TryReadName(out var newPassword))
        {
            return false;
        }

        request = new ChangePasswordRequest(user, oldPassword, newPassword);
        return true;
    }
}
