namespace Chirps.SignalR.Remote;

/// <summary>A message between the instances of a hub.</summary>
/// <param name="Kind">What it asks for, or replies.</param>
/// <param name="Target">The group, user or connection.</param>
internal sealed record Frame(FrameKind Kind, string Target)
{
    /// <summary>Matches a reply to its call. It is also the id of an invocation at the client.</summary>
    public string CallId { get; init; } = "";

    /// <summary>The group to join or leave, or the reason of a failure.</summary>
    public string Text { get; init; } = "";

    /// <summary>The connections that must not get the message.</summary>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    /// <summary>The message for clients in each hub protocol, or a client's result in its protocol.</summary>
    public SerializedMessage[] Message { get; init; } = [];

    public static string NewCallId() => Guid.NewGuid().ToString("N");

    /// <summary>Returns an empty frame about the same connection and call.</summary>
    public Frame With(FrameKind kind) => new(kind, Target) { CallId = CallId };
}
