using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Chirps.Tests.Architecture;

/// <summary>Conditions that can be read at a glance. Use a <c>switch</c> expression, an early return or a named value instead of what these tests refuse.</summary>
public sealed partial class ConditionTests
{
    private const string Nested = "a conditional operator inside another one";
    private const string SameLine = "two conditional operators on one line";
    private const string HiddenEffect = "an assignment hidden in a condition";
    private const string AlwaysTrue = "a condition that only declares a variable";
    private const string HiddenIf = "an assignment that may keep the old value: use 'if'";
    private const int LineLengthMax = 200;

    [Fact]
    public void All_conditions_in_the_repository_are_simple()
    {
        var files = Sources();

        var problems = files.SelectMany(static file => ProblemsIn(File.ReadAllText(file)).Select(problem => $"{Path.GetRelativePath(Repository.Root, file)}:{problem.Line}: {problem.Text}")).ToArray();

        Assert.NotEmpty(files);
        Assert.True(problems.Length == 0, string.Join('\n', problems));
    }

    [Fact]
    public void No_line_is_too_long_unless_it_belongs_to_a_raw_string()
    {
        var tooLong = Sources().SelectMany(static file => RawString().Replace(File.ReadAllText(file), "").Split('\n').Select(line => (File: file, Line: line.TrimEnd())))
            .Where(static one => one.Line.Length > LineLengthMax)
            .ToArray();

        Assert.True(tooLong.Length == 0, string.Join('\n', tooLong));
    }

    [Theory]
    [InlineData("x = a ? 1\n: b ? 2 : 3;", Nested)]
    [InlineData("x = a ? list.Select(one =>\none ? 1 : 2) : [];", Nested)]
    [InlineData("F(a ? 1 : 2, b ? 3 : 4);", SameLine)]
    [InlineData("if (a && ++count > 3) { }", HiddenEffect)]
    [InlineData("x = (y = F()) > 0 ? 1 : 2;", HiddenEffect)]
    [InlineData("x = F() is var y ? y.Z : 0;", AlwaysTrue)]
    [InlineData("if (F() is var y && y > 0) { }", AlwaysTrue)]
    [InlineData("x = a ? 1 : x;", HiddenIf)]
    [InlineData("x = a ? b?.C ?? 1 : 2;", null)]
    [InlineData("while ((read = Read()) > 0) { }", null)]
    [InlineData("x = a && F(new Options { Size = 1 }, () => count++);", null)]
    public void The_check_finds_each_kind_of_problem(string code, string? problem)
        => Assert.Equal(problem, ProblemsIn(code).Select(static one => one.Text).SingleOrDefault());

    private static string[] Sources()
        => [.. Directory.GetDirectories(Repository.Root, "Chirps.*").Concat(["src", "test", "samples"]).SelectMany(Repository.Sources).Where(static file => !IsFrozen(file))];

    [GeneratedRegex("(\"{3,}).*?\\1", RegexOptions.Singleline)]
    private static partial Regex RawString();

    private static bool IsFrozen(string file)
        => Path.GetRelativePath(Repository.Root, file).Split(Path.DirectorySeparatorChar) is ["test", "released", ..] or ["Chirps.Tests", "Released", ['0', '.', ..], ..];

    private static IEnumerable<(int Line, string Text)> ProblemsIn(string code)
    {
        var tree = CSharpSyntaxTree.ParseText(code, new CSharpParseOptions(LanguageVersion.Preview, DocumentationMode.None));
        var linesWithOperator = new HashSet<int>();
        foreach (var node in tree.GetRoot().DescendantNodes())
        {
            if (node is BinaryExpressionSyntax logical && logical.Kind() is SyntaxKind.LogicalAndExpression or SyntaxKind.LogicalOrExpression && HasAssignment(logical))
            {
                yield return (LineOf(logical.OperatorToken), HiddenEffect);
            }

            if (node is IsPatternExpressionSyntax { Pattern: VarPatternSyntax { Designation: SingleVariableDesignationSyntax } } declaration)
            {
                yield return (LineOf(declaration.IsKeyword), AlwaysTrue);
            }

            if (node is ConditionalExpressionSyntax conditional)
            {
                var line = LineOf(conditional.QuestionToken);
                var isFirstOnLine = linesWithOperator.Add(line);
                if (ProblemOf(conditional, isFirstOnLine) is { } problem)
                {
                    yield return (line, problem);
                }
            }
        }
    }

    private static string? ProblemOf(ConditionalExpressionSyntax conditional, bool isFirstOnLine) => conditional switch
    {
        _ when conditional.Ancestors().TakeWhile(static node => node is not StatementSyntax).OfType<ConditionalExpressionSyntax>().Any() => Nested,
        _ when !isFirstOnLine => SameLine,
        _ when HasAssignment(conditional.Condition) => HiddenEffect,
        { Parent: AssignmentExpressionSyntax { OperatorToken.Text: "=", Left: var target, Parent: not InitializerExpressionSyntax } }
            when $"{target}" == $"{conditional.WhenTrue}" || $"{target}" == $"{conditional.WhenFalse}" => HiddenIf,
        _ => null,
    };

    private static bool HasAssignment(ExpressionSyntax condition) => condition.DescendantNodesAndSelf(static node => node is not AnonymousFunctionExpressionSyntax).Any(static node
        => node is AssignmentExpressionSyntax { Parent: not InitializerExpressionSyntax }
            || node.Kind() is SyntaxKind.PreIncrementExpression or SyntaxKind.PostIncrementExpression or SyntaxKind.PreDecrementExpression or SyntaxKind.PostDecrementExpression);

    private static int LineOf(SyntaxToken token) => token.GetLocation().GetLineSpan().StartLinePosition.Line + 1;
}
