namespace Chirps.Tests.Iggy;

/// <summary>A test in a conformance class that needs a node to host the server. It is skipped on the server of <see cref="TestServer.ConfiguredUrl"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class EmbeddedFactAttribute : FactAttribute
{
    public EmbeddedFactAttribute()
    {
        if (TestServer.ConfiguredUrl is not null)
        {
            Skip = "It needs the embedded server of a node, and CHIRPS_TEST_IGGY is set.";
        }
    }
}
