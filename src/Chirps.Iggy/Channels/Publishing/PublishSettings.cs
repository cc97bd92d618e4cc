using Chirps.Node;

namespace Chirps.Iggy.Durable;

/// <summary>Options for publishing a message. By default, messages of a channel are ordered by its name, which is also their topic.</summary>
/// <param name="Key">The ordering key: messages with the same key keep their order. 1 to 255 bytes of UTF-8; <see langword="null"/> for the topic.</param>
/// <param name="Topic">The topic that readers see. 1 to 255 bytes of UTF-8; <see langword="null"/> for the channel.</param>
/// <param name="MessageId">The id of the message. Set it to be able to publish the message again without a duplicate: the embedded server ignores an id that it remembers.</param>
/// <param name="Deadline">How long to wait for the server's answer; <see langword="null"/> for <see cref="IggyOptions.SendTimeout"/>.</param>
public readonly record struct PublishSettings(string? Key = null, string? Topic = null, Guid? MessageId = null, TimeSpan? Deadline = null)
{
    /// <summary>See <see cref="SendSettings.Headers"/>.</summary>
    internal byte[]? Headers { get; init; }
}
