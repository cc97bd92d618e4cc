using System.Text.Json.Nodes;
using Chirps.Hosting.Http;
using Microsoft.AspNetCore.Http;

namespace Chirps.Tests.Hosting;

public sealed class MetricsJsonTests
{
    [Theory]
    [InlineData("application/json", true)]
    [InlineData("Application/JSON, */*", true)]
    [InlineData("text/plain;q=0.5, application/json", true)]
    [InlineData("application/json, text/plain, */*", false)]
    [InlineData("application/json;q=0", false)]
    [InlineData("application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.2", false)]
    [InlineData("*/*", false)]
    [InlineData(";;", false)]
    public void Only_a_request_that_prefers_JSON_gets_it(string accept, bool isJson)
        => Assert.Equal(isJson, MetricsJson.IsPreferredBy(new DefaultHttpContext { Request = { Headers = { Accept = accept } } }.Request));

    [Fact]
    public void Labels_keep_any_text_and_a_value_that_is_no_number_is_null()
    {
        var json = MetricsJson.From("""
            # HELP lag Unread messages.
            # TYPE lag gauge
            lag{channel="a \"b\",c=\\n\n}",reader="r"} 1.5
            lag NaN
            """.ReplaceLineEndings("\n"));

        var expected = JsonNode.Parse("""
            {"lag": {"type": "gauge", "help": "Unread messages.", "samples": [
                {"name": "lag", "labels": {"channel": "a \"b\",c=\\n\n}", "reader": "r"}, "value": 1.5},
                {"name": "lag", "labels": {}, "value": null}]}}
            """);
        Assert.Equal(expected!.ToJsonString(), json);
    }
}
