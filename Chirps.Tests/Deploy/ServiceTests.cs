namespace Chirps.Tests.Deploy;

/// <summary>A node that was installed as a systemd service.</summary>
[Trait("Group", "deploy")]
public sealed class ServiceTests(InstalledService service) : IClassFixture<InstalledService>
{
    [MinimalRootFact]
    public async Task The_service_runs_as_its_own_user_and_stops_cleanly()
    {
        await service.RunAsync("systemctl", "restart", "chirps");

        Assert.Contains("chirps ready: ", await service.JournalAsync(), StringComparison.Ordinal);
        Assert.Equal("chirps\n", await service.RunAsync("sh", "-c", "stat --format %U /proc/$(systemctl show chirps --property MainPID --value)"));
        Assert.StartsWith("Ready.\n", await service.RunAsync("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "chirps", "status"), StringComparison.Ordinal);

        await service.RunAsync("systemctl", "stop", "chirps");

        Assert.Equal("Result=success\nExecMainStatus=0\n", await service.RunAsync("systemctl", "show", "chirps", "--property=Result,ExecMainStatus"));
        Assert.Equal("chirps 700\n", await service.RunAsync("stat", "--format", "%U %a", "/var/lib/chirps"));
    }

    [MinimalRootFact]
    public async Task An_invalid_setting_is_reported_once_without_restarts()
    {
        await service.RunAsync("sh", "-c", """echo '{ "Chirps": { "Mesh": { "ListenAddress": "nowhere" } } }' >/etc/chirps/appsettings.json""");

        var (code, _) = await service.TryAsync("systemctl", "restart", "chirps");

        Assert.NotEqual(0, code);
        Assert.Equal("NRestarts=0\nExecMainStatus=2\nActiveState=failed\n", await service.RunAsync("systemctl", "show", "chirps", "--property=NRestarts,ExecMainStatus,ActiveState"));
        Assert.Contains("Chirps:Mesh:ListenAddress", await service.JournalAsync(), StringComparison.Ordinal);
        await service.RunAsync("rm", "/etc/chirps/appsettings.json");
    }
}
