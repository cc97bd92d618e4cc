using System.Numerics;
using System.Text;
using System.Text.Json;
using Newtonsoft.Json.Linq;

namespace Chirps.Tests.Payloads;

public sealed class JsonWritingTests
{
    [Fact]
    public void Public_fields_are_written_as_their_attributes_say()
    {
        Assert.Equal("{'price':5}", Write(new Bid { Price = 5 }));
        Assert.Equal("{'item1':1,'item2':'a'}", Write((1, "a")));
        Assert.Equal("{'week_day':'Monday'}", Write(new Attributed { Day = DayOfWeek.Monday }));
        Assert.Equal("{'number':1,'content':{'value':2}}", Write(new Holder<Reading> { Content = new(2) }));
    }

    [Fact]
    public void A_property_wins_over_a_field_with_its_name() => Assert.Equal("{'count':2,'other':3}", Write(new SameName()));

    [Fact]
    public void A_field_that_cannot_be_written_or_read_back_is_left_out_and_named()
    {
        Check<Action>(static () => { });
        Check(typeof(int));
        Check<nint>(1);
        Check(CancellationToken.None);
        Check(Stream.Null);
        Check(new int[1, 1]);
        Check(new StringBuilder("a"));
        Check(System.Net.IPAddress.Loopback);
        Check(new TaskCompletionSource<int>().Task);
        Check<object>(new TaskCompletionSource<int>().Task);
        Check<object>(typeof(int));
        Check<List<IMarker>>([new Deposited(1)]);
        Check(new Dictionary<Point, int> { [default] = 1 });

        static void Check<T>(T content) => Assert.Equal("{'number':1} without Content", Write(new Holder<T> { Content = content }));
    }

    [Theory]
    [InlineData(typeof(IOException))]
    [InlineData(typeof(NotSupportedException))]
    [InlineData(typeof(JsonException))]
    public void An_exception_of_a_value_fails_the_message_wherever_the_value_is(Type exception)
    {
        var failing = Yield(1).Select<int, int>(_ => throw (Exception)Activator.CreateInstance(exception)!);

        Assert.Throws(exception, () => Write(new Holder<IEnumerable<int>> { Content = failing }));
        Assert.Throws(exception, () => Write<Command>(new Run<object>(1, failing)));
        Assert.Throws(exception, () => Write((1, new Envelope<object>(1, failing))));
    }

    [Fact]
    public void A_getter_that_throws_fails_the_message_only_if_the_declared_type_has_it()
    {
        Assert.Equal("[{'number':0},{'number':2,'share':5}] without Share", Write<Command[]>([new Divide(0), new Divide(2)]));
        Assert.Equal("{'number':1,'work':{'number':0}} without Share", Write<Command>(new Run<Divide>(1, new(0))));
        Assert.Throws<DivideByZeroException>(static () => Write(new Divide(0)));
    }

    [Fact]
    public void A_field_that_is_too_deep_fails_the_message()
        => Assert.Throws<JsonException>(static () => Write(Enumerable.Range(0, 100).Aggregate(new Tree(), static (parent, _) => new Tree { Parent = parent })));

    [Fact]
    public void A_sequence_is_read_once_even_if_a_later_member_is_left_out()
    {
        var (tree, link) = (new Tree(), new Link());
        tree.Children.Add(tree);
        link.Next = link;

        Check(new Holder<object> { Content = typeof(int) });
        Check(new Holder<Link> { Content = link });
        Check(tree);
        Check<IMarker>(link);
        Check<Command>(new Run<Envelope<Type>>(1, new(2, typeof(int))));
        Check<Command>(new Run<Type[]>(1, [typeof(int)]));
        Check<Command>(new Run<CancellationToken>(1, default));
        Check<Command>(new Run<Stream>(1, Stream.Null));
        Check<Command>(new Run<System.Net.IPAddress>(1, System.Net.IPAddress.Loopback));
        Check<Command>(new Run<Task<int>>(1, new TaskCompletionSource<int>().Task));

        static void Check<T>(T later)
        {
            var reads = 0;
            Assert.Matches(@"^\{'items':\[1\],.* without ", Write(new { Items = Yield(1).Select(_ => ++reads), Later = later }));
        }
    }

    [Fact]
    public void A_field_that_closes_a_cycle_is_left_out_of_that_message_only()
    {
        var root = new Tree();
        root.Children.Add(new Tree { Parent = root });

        Assert.Equal("{'parent':null,'children':[{'children':[]}]} without Parent", Write(root));
        Assert.Equal("{'parent':{'parent':null,'children':[]},'children':[]}", Write(new Tree { Parent = new Tree() }));
    }

    [Fact]
    public void A_cycle_of_run_time_types_does_not_overflow_a_small_stack()
    {
        var (link, written) = (new Link(), "");
        link.Next = link;
        var thread = new Thread(() => written = Write(new Envelope<IMarker>(1, link)), maxStackSize: 512 << 10);

        thread.Start();
        thread.Join();

        Assert.Equal("{'number':1,'content':{}} without Next", written);
    }

    [Fact]
    public void Interfaces_and_abstract_classes_are_written_as_their_run_time_type_at_any_depth()
    {
        Assert.Equal("{'number':1,'work':2}", Write<Command>(new Run<int>(1, 2)));
        Assert.Equal("{'number':1,'content':[{'work':{'price':0},'number':2},null]}", Write(new Envelope<IMarker?[]>(1, [new Run<Bid>(2, new Bid()), null])));
    }

    [Fact]
    public void The_members_and_attributes_of_a_declared_interface_still_apply() => Assert.Equal("{'no':7,'seat':'a'}", Write<INumbered>(new Ticket("a", "b")));

    [Fact]
    public void A_member_of_a_run_time_type_that_cannot_be_serialized_is_left_out()
        => Assert.Equal("[{'number':1,'work':2},{'number':3}] without Work", Write<Command[]>([new Run<int>(1, 2), new Run<Type>(3, typeof(int))]));

    [Fact]
    public void A_concrete_base_class_limits_what_is_written()
    {
        Assert.Equal("{'name':'a'} without Password", Write<User>(new StoredUser("a", "b")));
        Assert.Equal("[{'name':'a'}] without Password", Write<List<User>>([new StoredUser("a", "b")]));
        Assert.Equal("{'name':'a'}", Write(new User("a")));
    }

    [Fact]
    public void A_subclass_without_members_is_sent_as_its_base_and_reported()
    {
        Assert.StartsWith("{} without their type", Write<InvoiceStatus>(new Paid()), StringComparison.Ordinal);
        Assert.StartsWith("[{}] without their type", Write<InvoiceStatus[]>([new Paid()]), StringComparison.Ordinal);
        Assert.Equal("{}", Write(new Paid()));
    }

    [Fact]
    public void Values_that_need_a_converter_are_reported()
    {
        const string Reported = " without their content, which needs a JsonConverter";

        Assert.Equal("{'a':[]}" + Reported, Write<object>(new JObject { ["a"] = "b" }));
        Assert.Equal("[[]]" + Reported, Write<object[]>([new JValue(5)]));
        Assert.Equal("{}" + Reported, Write(new JObject()));
        Assert.EndsWith(Reported, Write(new Envelope<BigInteger?>(1, 7)), StringComparison.Ordinal);
        Assert.EndsWith(Reported, Write(new Envelope<System.Text.StringBuilder>(1, new("text"))), StringComparison.Ordinal);
    }

    [Fact]
    public void The_discriminator_is_written_once_whatever_the_declared_type_is()
    {
        const string Expected = "{'$type':'deposited','amount':1}";

        Assert.Equal(Expected, Write(new Deposited(1)));
        Assert.Equal(Expected, Write<AccountEvent>(new Deposited(1)));
        Assert.Equal(Expected, Write<IMarker>(new Deposited(1)));
        Assert.Equal(Expected, Write<object>(new Deposited(1)));
        Assert.Equal($"[{Expected}]", Write<Deposited[]>([new(1)]));
        Assert.Equal("{'kind':1,'radius':2}", Write(new Circle { Radius = 2 }));
        Assert.Equal("{'frame':{'kind':1,'radius':0}}", Write(new Drawing()));
    }

    [Fact]
    public void A_value_with_extension_data_is_forwarded_unchanged()
    {
        var received = new JsonMeshSerializer().Read<Extended>("""{"$type":"extended","number":1,"more":2}"""u8);

        Assert.Equal("{'$type':'extended','number':1,'more':2}", Write(received));
    }

    [Fact]
    public void What_the_web_defaults_write_whole_has_the_same_bytes()
    {
        Check(new Signal());
        Check(new object());
        Check<IMarker?>(null);
        Check<Point?>(new Point(1, 2));
        Check(new { Text = "<ä>", Pair = KeyValuePair.Create(1, 2), Tuple = Tuple.Create(1), Items = Enumerable.Range(0, 2).Select(static one => one) });
        Check<IReadOnlyList<int>>([1, 2]);
        Check(new Dictionary<string, object?> { ["A"] = 1, ["b"] = null, ["c"] = new Deposited(1) });
        Check(new Dictionary<object, int> { ["a"] = 1, [2] = 2 });
        Check(new Account());
        Check(new Exact(1));
        Check<ExactEvent>(new Exact(1));
        Check<object[]>([new Exact(1)]);

        static void Check<T>(T value) => Assert.Equal(JsonSerializer.Serialize(value, JsonSerializerOptions.Web).Replace('"', '\''), Write(value));
    }

    [Fact]
    public void The_web_defaults_read_messages_with_the_additions()
    {
        Assert.Equal(new Deposited(1), Read<Deposited>(Write(new Deposited(1))));
        Assert.Equal(new Deposited(1), Read<AccountEvent>(Write(new Deposited(1))));
        Assert.Equal(2, Read<Holder<int>>(Write(new Holder<int> { Number = 2 })).Number);
        Assert.Equal(double.NaN, Read<double>(Write(double.NaN)));

        static T Read<T>(string json) => JsonSerializer.Deserialize<T>(json.Replace('\'', '"'), JsonSerializerOptions.Web)!;
    }

    [Fact]
    public void What_the_web_defaults_refuse_still_throws()
    {
        Assert.Throws<NotSupportedException>(static () => Write<AccountEvent>(new Unlisted(1)));
        Assert.Throws<NotSupportedException>(static () => Write(new Envelope<Type>(1, typeof(int))));
    }

    [Fact]
    public void A_value_of_which_nothing_would_be_written_is_refused()
    {
        var refusal = Assert.Throws<NotSupportedException>(static () => Write(new Hidden()));

        Assert.Matches(@"Hidden.*_balance.*\[JsonInclude\]", refusal.Message);
        Assert.Throws<NotSupportedException>(static () => Write(new ValueTuple<object>(typeof(int))));
    }

    [Fact]
    public void A_part_that_is_left_out_is_named()
    {
        Assert.Equal("{'number':0,'isFirst':true} without _balance", Write(new PartlyHidden()));
        Assert.Equal("{'number':1,'content':{}} without _balance", Write(new Envelope<Hidden>(1, new Hidden())));
        Assert.Equal("[1] without Total", Write(new Paged { 1 }));
        Assert.Equal("[1] without Total", Write<List<int>>(new Paged { 1 }));
        Assert.Equal("[1] without Total", Write<IReadOnlyList<int>>(new Paged { 1 }));
        Assert.Equal("[[1]] without Key", Write(Enumerable.Range(1, 1).GroupBy(static number => number % 2)));
        Assert.Contains("without their content", Write<object>(new System.Collections.Specialized.NameValueCollection { ["a"] = "1" }), StringComparison.Ordinal);
        Assert.EndsWith("without Tenant", Write(new ExplicitTenant(1)), StringComparison.Ordinal);
        Assert.Equal("[1]", Write(Yield(1)));
        Assert.StartsWith("[2,1] without the order", Write(new Stack<int>([1, 2])), StringComparison.Ordinal);
    }

    [Fact]
    public void A_type_of_a_closed_or_generic_hierarchy_has_its_discriminator_however_it_is_declared()
    {
        Assert.All([Write(new Opened(1)), Write<DoorEvent>(new Opened(1)), Write<object>(new Opened(1))], static json => Assert.Equal("{'$type':'Opened','door':1}", json));
        Assert.All([Write(new Found<int>(1)), Write<Lookup<int>>(new Found<int>(1))], static json => Assert.Equal("{'$type':'found','value':1}", json));
    }

    [Fact]
    public void A_union_is_written_as_its_case_wherever_it_is()
    {
        Either<Bid, bool> bid = new Bid { Price = 5 };

        Assert.Equal("{'price':5}", Write(bid));
        Assert.Equal("{'number':1,'content':{'price':5}}", Write(new Envelope<Either<Bid, bool>?>(1, bid)));
        Assert.Equal("{'number':1,'content':{'price':5}}", Write(new Holder<Either<Bid, bool>> { Content = bid }));
        Assert.Equal("{'$type':'Opened','door':1}", Write<Either<DoorEvent, string>>(new Opened(1)));
        Assert.Equal("{'x':1,'y':2}", Write<Classified>(new Point(1, 2)));
        Assert.Equal("{'number':1,'content':true}", Write(new Holder<Either<bool, Point>> { Content = true }));
        Assert.Equal("{'number':1,'work':true}", Write<Command>(new Run<Either<bool, Point>>(1, true)));
        Assert.Equal("{'name':'a'} without Password", Write<Either<bool, User>>(new StoredUser("a", "b")));
        Assert.Equal("{} without Price", Write(bid, JsonSerializerOptions.Web));
    }

    [Fact]
    public void A_union_whose_cases_a_receiver_cannot_tell_apart_is_refused()
    {
        Assert.Contains("Shut", Assert.Throws<NotSupportedException>(static () => Write<Either<Opened, Shut>>(new Opened(1))).Message, StringComparison.Ordinal);
        Assert.Throws<NotSupportedException>(static () => Write<Either<Payment, Point>>(new Point(1, 2)));
        Assert.Throws<NotSupportedException>(static () => Write<Either<int, string>>("a"));
        Assert.Throws<NotSupportedException>(static () => Write<Either<Sku, Point>>(new Point(1, 2)));
        Assert.Throws<NotSupportedException>(static () => Write<Either<JsonElement, Point>>(new Point(1, 2)));
        Assert.Throws<NotSupportedException>(static () => Write<Either<Either<bool, Point>, string>>("a"));
        Assert.Throws<NotSupportedException>(static () => Write(new Envelope<Either<Guid, string>>(1, "a")));
        Assert.Equal("{'number':1} without Content", Write(new Holder<Either<Guid, string>> { Content = "a" }));
    }

    [Fact]
    public void The_options_of_a_user_are_used_unchanged_and_their_omissions_are_named()
    {
        Assert.Equal("{} without Price", Write(new Bid(), new JsonSerializerOptions()));
        Assert.Equal("{'Price':0}", Write(new Bid(), new JsonSerializerOptions { IncludeFields = true }));
        Assert.Equal("{'amount':1}", Write(new Deposited(1), JsonSerializerOptions.Web));
        Assert.Equal("{'number':1,'content':{}} without Price", Write(new Envelope<Bid>(1, new Bid()), GeneratedTypes.Default.Options));
        Assert.Equal("{'Customer':'a','Amount':1}", Write(new Payment("a", 1), WriteOnlyTypes.Default.Options));
    }

    private static IEnumerable<int> Yield(int number)
    {
        yield return number;
    }

    /// <summary>Returns the JSON with single quotes, followed by the omissions.</summary>
    private static string Write<T>(T value, JsonSerializerOptions? options = null)
    {
        using var output = new PooledBytes();
        var omissions = new JsonMeshSerializer(options).WriteChecked(value, output);
        return Encoding.UTF8.GetString(output.Written.Span).Replace('"', '\'') + string.Concat(omissions.Select(static omission => $" without {omission.Members}"));
    }
}
