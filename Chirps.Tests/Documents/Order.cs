namespace Chirps.Tests.Documents;

/// <summary>The message of several examples.</summary>
public sealed record Order(string Customer, decimal Total);
