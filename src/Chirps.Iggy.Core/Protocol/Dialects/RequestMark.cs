namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>Identifies a written request: its position in the buffer, and the fields that match it to its response.</summary>
/// <param name="Start">The position of its header in the buffer.</param>
/// <param name="Operation">The operation (VSR).</param>
/// <param name="RequestNumber">The request number (VSR).</param>
internal readonly record struct RequestMark(int Start, byte Operation = 0, ulong RequestNumber = 0)
{
    /// <summary>Whether a response can belong to the request. Always true in the classic dialect, where responses arrive in the order of the requests.</summary>
    public bool IsAnsweredBy(in ResponseHead head) => Operation == head.Operation && RequestNumber == head.RequestNumber;
}
