using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

/// <summary>The host's shutdown time is over when its node begins to leave.</summary>
[Collection(TimingGroup.Name)]
public sealed class LateLeaveTests
{
    [Fact]
    public async Task A_leave_that_the_members_confirm_causes_no_warning()
    {
        await using var hosts = new MeshHosts();
        var log = new RecordingLogger();
        var other = (await hosts.StartAsync("other"))[0];
        var late = await hosts.StartHostAsync("late", services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log)));
        var mesh = late.Services.GetRequiredService<IMesh>();
        await MeshFixture.Eventually("the nodes know each other", () => other.Members.Count == 2 && mesh.Members.Count == 2);

        await late.StopAsync(new CancellationToken(canceled: true));

        await MeshFixture.Eventually("the node has left", () => other.Members.Any(static member => member.State == MemberState.Left));
        Assert.DoesNotContain(log.At(LogLevel.Warning), static text => text.Contains("dead", StringComparison.Ordinal));
    }
}
