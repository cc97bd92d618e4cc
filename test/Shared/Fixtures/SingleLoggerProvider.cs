using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Fakes;

/// <summary>Gives all categories the same logger.</summary>
internal sealed class SingleLoggerProvider(ILogger logger) : ILoggerProvider
{
    public ILogger CreateLogger(string categoryName) => logger;

    public void Dispose()
    {
    }
}
