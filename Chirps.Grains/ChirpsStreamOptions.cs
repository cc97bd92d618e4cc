namespace Chirps.Grains;

/// <summary>Options of the streams with the events of the mesh. Set them with <c>silo.Services.Configure&lt;ChirpsStreamOptions&gt;(…)</c>.</summary>
public sealed class ChirpsStreamOptions
{
    /// <summary>
    /// How an event is delivered again after its subscriber has thrown. Later events of the subscription wait meanwhile. After the last attempt the event is logged (4011) and skipped.
    /// </summary>
    /// <value>8 attempts in slightly more than a second.</value>
    public RetryOptions Retry { get; set; } = new() { FirstPause = TimeSpan.FromMilliseconds(10), LongestPause = TimeSpan.FromMilliseconds(500), AttemptsMax = 8 };
}
