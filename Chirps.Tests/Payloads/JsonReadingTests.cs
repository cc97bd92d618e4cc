using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chirps.Payloads;

namespace Chirps.Tests.Payloads;

public sealed class JsonReadingTests
{
    [Theory]
    [InlineData("{'customer':'a','amount':-1.5E+2}", "")]
    [InlineData(@"{'customer':'\\\',\'x\':{[\\','amount':1}", "")]
    [InlineData(@" { 'AMOUNT' : 1, '\u0063ustomer' : null } ", "")]
    [InlineData("{'$type':'payment','customer':'a','amount':1}", "")]
    [InlineData("{'customer':'a','amount':1,'more':{'amount':[1]}}", "Payment has no member 'more'")]
    [InlineData("{'customer':'a','sum':1}", "Payment has no member 'sum', Payment gets no value for 'amount'")]
    [InlineData("{}", "Payment gets no value for 'customer', Payment gets no value for 'amount'")]
    public void Dropped_members_and_missing_parameters_are_named(string json, string expected)
    {
        Assert.Equal(expected, Differences<Payment>(json));
        Assert.Equal(expected, Differences<Payment>(json, GeneratedTypes.Default.Options));
        Assert.Equal(expected, Differences<Envelope<Payment[]>>($"{{'number':1,'content':[{json},null,{json}]}}"));
        Assert.Equal(expected, Differences<Dictionary<string, Payment>>($"{{'a':{json}}}"));
    }

    [Fact]
    public void A_message_that_shares_no_member_with_its_type_is_unreadable()
    {
        Assert.Throws<JsonException>(static () => Differences<Payment>("{'invoice':1}"));
        Assert.Throws<JsonException>(static () => Differences<Payment>("{'invoice':1}", GeneratedTypes.Default.Options));
        Assert.Throws<JsonException>(static () => Differences<List<Bid>>("[{'invoice':1}]"));
        Assert.Throws<JsonException>(static () => Differences<Point?>("{'invoice':1}"));
        Assert.Equal("Bid has no member 'cost'", Differences<Envelope<Bid>>("{'number':1,'content':{'cost':1}}"));
    }

    [Fact]
    public void What_a_type_leaves_open_fits()
    {
        Assert.Empty(Differences<Signal>("{'any':1}"));
        Assert.Empty(Differences<Extended>("{'any':1}"));
        Assert.Empty(Differences<JsonElement>("{'any':1}"));
        Assert.Empty(Differences<Envelope<object>>("{'number':1,'content':{'any':1}}"));
        Assert.Empty(Differences<NodeId>("{'value':'a','any':1}"));
        Assert.Empty(Differences<Customer>("{'name':'a'}"));
        Assert.Empty(Differences<NotedPayment>("{'customer':'a','amount':1}"));
        Assert.Empty(Differences<PartlyHidden>("{'number':0,'isFirst':true}"));
    }

    [Fact]
    public void An_empty_object_is_reported_unless_the_type_may_write_it()
    {
        Assert.Equal("Bid gets no value for 'price'", Differences<Bid>("{}"));
        Assert.Equal("Bid gets no value for 'price'", Differences<Envelope<Bid>>("{'number':1,'content':{}}"));
        Assert.Equal("Account gets no value for 'number'", Differences<Account>("{ }"));
        Assert.Empty(Differences<Signal>("{}"));
        Assert.Empty(Differences<PartlyHidden>("{}", new JsonSerializerOptions { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault }));
    }

    [Fact]
    public void A_read_only_object_is_replaced_only_by_data()
    {
        Assert.IsType<object>(new JsonMeshSerializer().Read<Locked>("""{"gate":{}}"""u8).Gate);
        Assert.IsType<JsonElement>(new JsonMeshSerializer().Read<Locked>("""{"gate":{"a":1}}"""u8).Gate);
    }

    [Fact]
    public void Members_that_cannot_be_set_are_named()
    {
        const string Json = "{'number':1,'balance':2,'tags':['a'],'changes':[1],'owners':['b'],'retired':1}";
        const string Expected = "Account cannot set 'balance', Account cannot set 'tags', Account cannot set 'changes'";

        Assert.Equal(Expected, Differences<Account>(Json));
        Assert.Equal(Expected, Differences<Account>(Json, GeneratedTypes.Default.Options));
        Assert.NotEmpty(Differences<BigInteger>(JsonSerializer.Serialize(BigInteger.One)));
    }

    [Fact]
    public void A_record_struct_needs_its_parameters_too() => Assert.Equal("Point gets no value for 'y'", Differences<Point>("{'x':1}"));

    [Fact]
    public void A_message_is_compared_with_the_type_that_its_discriminator_names()
    {
        Assert.Empty(Differences<AccountEvent>("{'$type':'deposited','amount':1}"));
        Assert.Empty(Differences<Circle>("{'kind':1,'radius':1}"));
        Assert.Empty(Differences<Circle>("{'radius':1}"));
        Assert.Equal("Circle has no member 'size'", Differences<IFigure>("{'kind':1,'size':1}"));
        Assert.Equal("Circle is not the type '12'", Differences<Circle>("{'kind':12,'radius':1}"));
        Assert.Throws<JsonException>(static () => Differences<Deposited>("{'$type':'withdrawn','amount':1}"));
    }

    [Fact]
    public void A_sibling_in_a_closed_hierarchy_is_unreadable()
    {
        Assert.Empty(Differences<Opened>("{'$type':'Opened','door':1}"));
        Assert.Throws<JsonException>(static () => Differences<Shut>("{'$type':'Opened','door':1}"));
        Assert.Throws<JsonException>(static () => Differences<Shut>("{'$type':'Opened','door':1}", GeneratedTypes.Default.Options));
    }

    [Fact]
    public void A_union_is_compared_with_its_case_and_no_case_is_guessed_from_its_members()
    {
        Assert.Throws<JsonException>(static () => Differences<Either<Payment, Point>>("{'x':1,'y':2,'z':3}"));
        Assert.Empty(Differences<Classified>("{'x':1,'y':2}"));
        Assert.Equal("Payment gets no value for 'amount'", Differences<Either<Point[], Payment>>("{'customer':'a'}"));
        Assert.Equal("Payment has no member 'more'", Differences<Either<bool, Payment[]>?>("[{'customer':'a','amount':1,'more':1}]"));
        Assert.Throws<JsonException>(static () => Differences<Either<bool, Payment>>("{'invoice':1}"));
    }

    [Fact]
    public void A_member_that_the_attribute_of_its_type_leaves_out_is_not_missing()
    {
        Assert.Empty(Differences<SparseOrder>("{'number':1}"));
        Assert.Equal("SparseOrder gets no value for 'number'", Differences<SparseOrder>("{'note':'a'}"));
    }

    [Fact]
    public void The_comparison_follows_the_options_of_a_user()
    {
        var options = new JsonSerializerOptions
        {
            ReferenceHandler = ReferenceHandler.Preserve,
            ReadCommentHandling = JsonCommentHandling.Skip,
            AllowTrailingCommas = true,
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        };

        Assert.Empty(Differences<List<Payment>>("{'$id':'1','$values':[{'$id':'2','Amount':1},{'$ref':'2'}]}", options));
        Assert.Empty(Differences<Payment[]>("[{'Amount':1/*'*/,},]", options));
        Assert.Equal("Payment has no member 'amount'", Differences<Payment>("{'Customer':'a','amount':1}", options));
    }

    [Fact]
    public void The_description_of_a_large_message_is_short()
    {
        var members = Enumerable.Range(0, 100).Select(static number => $",'{number}{new string('x', 1000)}':0");

        Assert.InRange(Differences<Bid>($"{{'price':1{string.Concat(members)}}}").Length, 1, 2000);
    }

    /// <summary>Reads JSON with single quotes. The description never takes the fast path, so this also checks that both agree.</summary>
    private static string Differences<T>(string json, JsonSerializerOptions? options = null)
    {
        var (serializer, bytes) = (new JsonMeshSerializer(options), Encoding.UTF8.GetBytes(json.Replace('\'', '"')));
        serializer.ReadChecked<T>(bytes, out var mismatch);
        var differences = serializer.DescribeMismatch(bytes, typeof(T));
        Assert.Equal(differences.Length == 0, mismatch == Mismatch.None);
        return differences;
    }
}
