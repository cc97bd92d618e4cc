namespace DemoTools;

/// <summary>A demo failed because an expected event did not occur. The message names the event.</summary>
public sealed class DemoException(string message) : Exception(message);
