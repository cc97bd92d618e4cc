using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy;

namespace Chirps.Tests.Seeds;

[Trait("Group", "waits")]
public sealed class IggySeedTests : StoreSeedSuite
{
    protected override async Task<MeshHosts> CreateHostsAsync() => new() { Server = await TestServer.StartAsync() };
}
