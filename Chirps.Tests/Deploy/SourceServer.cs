using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Chirps.Tests.Deploy;

/// <summary>A web server on loopback that answers every request with one status and a body that is not an archive.</summary>
internal sealed class SourceServer(WebApplication application, IReadOnlyCollection<string> requests) : IAsyncDisposable
{
    public string Address => application.Urls.Single();

    /// <summary>The requested paths, in order.</summary>
    public IReadOnlyCollection<string> Requests => requests;

    public static async Task<SourceServer> StartAsync(int status)
    {
        var requests = new ConcurrentQueue<string>();
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        var application = builder.Build();
        application.Run(context =>
        {
            requests.Enqueue(context.Request.Path);
            context.Response.StatusCode = status;
            return context.Response.WriteAsync("not the published archive");
        });
        await application.StartAsync();
        return new SourceServer(application, requests);
    }

    public ValueTask DisposeAsync() => application.DisposeAsync();
}
