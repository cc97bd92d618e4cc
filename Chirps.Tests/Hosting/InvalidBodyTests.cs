using System.Net;
using System.Text;
using Chirps.Hosting.Http;
using Chirps.Tests.Node;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

public sealed class InvalidBodyTests
{
    [Fact]
    public async Task A_client_that_disconnects_at_once_after_its_refusal_causes_no_warning()
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        new WarningWatch().Watch(builder.Services);
        builder.Services.Configure<RouteHandlerOptions>(static routes => routes.ThrowOnBadRequest = true);
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Use(next => async connection =>
        {
            await next(connection);
            closed.SetResult();
        })));
        await using var app = builder.Build();

        // Lets the client disconnect before the request ends.
        app.Use(next => async context =>
        {
            var aborted = context.RequestAborted;
            await next(context);
            await Task.Delay(Timeout.Infinite, aborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        });
        app.UseBadRequestBodies();
        app.MapPost("/", static (Dictionary<string, int> body) => body.Count);
        await app.StartAsync();

        using (var http = new HttpClient(new SocketsHttpHandler { ResponseDrainTimeout = TimeSpan.Zero }))
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, app.Urls.Single()) { Content = new StringContent("""{"a":"x"}""", Encoding.UTF8, "application/json") };
            using var refusal = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            Assert.Equal(HttpStatusCode.BadRequest, refusal.StatusCode);
        }

        await closed.Task.WaitAsync(MeshFixture.WaitTimeout);
    }
}
