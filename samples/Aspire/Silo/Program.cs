using Auction;
using Chirps.Hosting;
using Chirps.Postgres;

var builder = WebApplication.CreateBuilder(args);
builder.AddTelemetry();
builder.UseOrleans(); // the settings from the app host select Chirps
builder.Services.AddHealthChecks().AddChirps();
if (builder.Configuration.GetConnectionString("channels") is not null)
{
    builder.Services.AddChirpsPostgres("channels");
}

var app = builder.Build();
app.MapHealthChecks("/health");
app.MapChirps();
app.MapGet("/", () => Results.Redirect("/chirps/"));
app.Run();
