namespace Chirps.Hosting;

/// <summary>A reserved key-value that the node publishes as soon as it starts, because the service that owns the key may start much later.</summary>
internal sealed record InitialKeyValue(string Key, byte[] Value);
