using System.Text;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Updates the options of a stream, topic or user, including its name. Options that are not named keep their values (0.12).</summary>
/// <param name="Scope">1 topic, 2 stream, 3 user.</param>
/// <param name="Owner">The stream or user.</param>
/// <param name="Topic">The topic, for the topic scope.</param>
/// <param name="Resets">Keys of the options to reset to their defaults.</param>
/// <param name="Options">The options to set.</param>
internal sealed record UpdateResourceRequest(byte Scope, IggyIdentifier Owner, IggyIdentifier Topic, IReadOnlyList<string> Resets, OptionList Options)
{
    /// <summary>The scope of a topic.</summary>
    public const byte TopicScope = 1;

    /// <summary>The scope of a stream.</summary>
    public const byte StreamScope = 2;

    /// <summary>The scope of a user.</summary>
    public const byte UserScope = 3;

    /// <summary>The new name; <see langword="null"/> to keep the current one.</summary>
    public string? Name { get; private init; }

    /// <summary>Reads the request and validates its options.</summary>
    /// <param name="payload">The whole payload.</param>
    /// <param name="version">The version of the protocol.</param>
    /// <param name="request">The request, valid if the status is Ok.</param>
    /// <returns>The status to respond with.</returns>
    public static IggyStatus TryRead(ReadOnlySpan<byte> payload, uint version, out UpdateResourceRequest request)
    {
        request = null!;
        var reader = new WireReader(payload);
        var topic = default(IggyIdentifier);
        if (!reader.TryReadByte(out var scope)
            || scope is < TopicScope or > UserScope
            || !IggyIdentifier.TryRead(ref reader, out var owner)
            || (scope == TopicScope && !IggyIdentifier.TryRead(ref reader, out topic))
            || !reader.TryReadByte(out var count))
        {
            return IggyStatus.InvalidCommand;
        }

        var resets = new List<string>();
        for (; count > 0; count--)
        {
            if (!reader.TryReadName(out var reset))
            {
                return IggyStatus.InvalidCommand;
            }

            resets.Add(reset);
        }

        if (!UserHeaders.AreValid(reader.Rest) || !OptionList.TryRead(reader.Rest, out var options) || resets.Distinct().Count() != resets.Count
            || resets.Exists(options.Contains) || resets.Count + options.Keys.Count() == 0)
        {
            return IggyStatus.InvalidCommand;
        }

        var known = KnownOptions.Of(scope)!;
        var status = KnownOptions.Reset(known, resets, version);
        if (status == IggyStatus.Ok)
        {
            status = KnownOptions.Take(known, options, version, isUpdate: true);
        }

        var name = options.Remove(KnownOptions.Name, out _, out var text) ? Encoding.UTF8.GetString(text) : null;
        request = new UpdateResourceRequest(scope, owner, topic, resets, options) { Name = name };
        return status;
    }
}
