namespace Chirps.Node.Requests;

/// <summary>A request that can wait in a <see cref="RequestTable{T}"/>.</summary>
internal interface INumberedRequest
{
    /// <summary>The number that its answer must carry. The table sets it before another thread can take the request.</summary>
    ulong Number { get; set; }
}
