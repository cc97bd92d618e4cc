using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Identifies a user to get or delete.</summary>
/// <param name="User">The user.</param>
internal readonly record struct UserTarget(IggyIdentifier User) : IRequest<UserTarget>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        User.Write(buffer);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out UserTarget request)
    {
        request = default;
        var reader = new WireReader(payload);
        if (!IggyIdentifier.TryRead(ref reader, out var user))
        {
            return false;
        }

        request = new UserTarget(user);
        return true;
    }
}
