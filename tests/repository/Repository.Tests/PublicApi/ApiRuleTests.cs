using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;

namespace Milena.Repository.Tests.PublicApi;

/// <summary>Changes one thing in a small library, and compares its API with the one before.</summary>
public sealed class ApiRuleTests
{
    private const string Library = """
        public interface IMarker { }
        public interface IStore { void Put(int key); void Flush() { } }
        public enum Level : int { Low = 1 }
        public delegate void Handler(int code);
        public record Point(int X);
        public struct Pair { public int First; }
        public class Root { }
        public class Leaf : Root, IMarker { protected class Nested { } }
        public class Box<T> { }
        public abstract class Closed { internal Closed() { } }
        public abstract class Sink
        {
            public int Size { get; set; }
            public int Count { get; }
            public int this[int index] => 0;
            public event Handler Failed;
            public virtual void Open() { }
            public void Write<TValue>(TValue item, ref int length) { }
            protected void Close() { }
            public const string Usage = "one\ntwo";
            public void Send(int times = 3, Pair pair = default) { }
            public void Send(string text, Pair pair = default) { }
            // More
        }
        """;

    [Theory]
    [InlineData("public class Box", "internal class Box")]
    [InlineData("class Box", "sealed class Box")]
    [InlineData("class Box", "abstract class Box")]
    [InlineData("Box<T> { }", "Box<T> { public Box(int size) { } }")]
    [InlineData("Box<T>", "Box<T> where T : class")]
    [InlineData("protected class", "private class")]
    [InlineData(": Root, IMarker", ": Root")]
    [InlineData(": Root, IMarker", ": IMarker")]
    [InlineData("struct Pair", "class Pair")]
    [InlineData("record Point(int X);", "class Point(int X) { public int X { get; init; } }")]
    [InlineData("int First", "readonly int First")]
    [InlineData("Level : int", "Level : long")]
    [InlineData("Low = 1", "Low = 2")]
    [InlineData("int code", "long code")]
    [InlineData("int key", "int id")]
    [InlineData("int index", "int position")]
    [InlineData("void Put", "int Put")]
    [InlineData("void Flush() { }", "void Flush();")]
    [InlineData("void Flush", "sealed void Flush")]
    [InlineData("IStore {", "IStore { int Id { get; }")]
    [InlineData("set;", "")]
    [InlineData("set;", "init;")]
    [InlineData("set;", "protected set;")]
    [InlineData("public event", "internal event")]
    [InlineData("virtual void Open", "void Open")]
    [InlineData("void Close", "virtual void Close")]
    [InlineData("void Close", "static void Close")]
    [InlineData("protected void Close() { }", "")]
    [InlineData("Open()", "Open(int mode = 0)")]
    [InlineData("ref int", "int")]
    [InlineData("length)", "length) where TValue : new()")]
    [InlineData("// More", "protected abstract void Reset();")]
    [InlineData("// More", "public required int Id { get; init; }")]
    [InlineData("// More", "internal abstract void Reset();")]
    [InlineData("// More", "private protected abstract int Id { get; }")]
    [InlineData("IStore {", "IStore { internal void Reset();")]
    [InlineData("IStore {", "IStore : System.IDisposable {")]
    [InlineData("class Sink", "class Job { public abstract void Run(); } public abstract class Sink : Job")]
    [InlineData("text, Pair pair = default", "text, Pair pair")]
    [InlineData("times = 3", "times")]
    [InlineData("times = 3", "times = 4")]
    [InlineData("two", "three")]
    public void A_breaking_change_is_found(string before, string after) =>
        Assert.NotEmpty(FindBreakingChanges(before, after));

    [Theory]
    [InlineData("// More", "public virtual void Reset() { }")]
    [InlineData("// More", "public void Open(int mode) { }")]
    [InlineData("// More", "public interface INew { void Run(); }")]
    [InlineData("Count { get; }", "Count { get; set; }")]
    [InlineData("Low = 1", "Low = 1, High = 2")]
    [InlineData("Box<T>", "Box<T> : Root, IMarker")]
    [InlineData("interface IMarker { }", "interface IMarker { int Id => 0; }")]
    [InlineData("Closed() { }", "Closed() { } public abstract void Run();")]
    [InlineData("Closed() { }", "Closed() { } internal abstract void Run(); public void Stop() { }")]
    [InlineData("// More", "public interface INew : IStore { }")]
    [InlineData("string text", "string text = null")]
    [InlineData("int key", "int key = 0")]
    [InlineData("// More", "public const string Hint = \"a required or abstract member\";")]
    public void An_addition_passes_and_is_listed(string before, string after)
    {
        Assert.Empty(FindBreakingChanges(before, after));
        Assert.NotEmpty(
            CompileApi(Library.Replace(before, after, StringComparison.Ordinal)).Except(CompileApi(Library)));
    }

    [Theory]
    [InlineData("sink.Open();", "Open()", "Open(int mode)", false)]
    [InlineData("Sink sink; sink.Close();", "Open()", "Open(int mode)", false)]
    [InlineData("Sink sink; sink.Open();", "Open()", "Open(int mode)", true)]
    [InlineData("Sink sink; sink.Size = 1;", "set;", "init;", true)]
    [InlineData("Sink sink; sink.Write(1, ref length);", "ref int", "int", true)]
    [InlineData("Sink sink; sink.Send();", "times = 3", "times = 4", true)]
    [InlineData("Sink.Usage", "two", "three", true)]
    [InlineData("Sink sink; sink.Send(pair: new() { First = 1 });", "int First", "long First", true)]
    [InlineData("Sink sink; sink.Open(); list.First();", "int First", "long First", false)]
    [InlineData("class FileSink : Sink", "// More", "protected abstract void Reset();", true)]
    [InlineData("new Box<int>()", "// More", "protected abstract void Reset();", false)]
    [InlineData("new Box<int>()", "Box<T> { }", "Box<T> { public Box(int size) { } }", true)]
    [InlineData("Level.Low", "Low = 1", "Low = 2", true)]
    public void Only_a_break_of_what_the_manual_names_needs_an_upgrade_step(
        string manual, string before, string after, bool needsStep)
    {
        var documented = DocumentedApi.Find(CompileApi(Library), manual);
        var breaks = FindBreakingChanges(before, after).ToList();
        Assert.NotEmpty(breaks);
        Assert.Equal(needsStep, documented.FindBreaksWithoutStep(breaks, "Restart the nodes.").Any());
        Assert.Empty(documented.FindBreaksWithoutStep(breaks, $"Change your uses of `{breaks[0].Name}`."));
    }

    private static IEnumerable<ApiBreak> FindBreakingChanges(string before, string after)
    {
        var released = ApiFact.ParseListing(ApiFact.FormatListing(CompileApi(Library))).ToHashSet();
        return ApiFact.FindBreakingChanges(
            released, CompileApi(Library.Replace(before, after, StringComparison.Ordinal)));
    }

    private static List<ApiFact> CompileApi(string source)
    {
        using var image = new MemoryStream();
        var options = new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary);
        var result = CSharpCompilation.Create(
            "Library", [CSharpSyntaxTree.ParseText(source)], ApiReader.CoreLibraries, options)
            .Emit(image, options: new EmitOptions(metadataOnly: true));
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        var library = MetadataReference.CreateFromImage(image.ToArray());
        return ApiReader.ReadFacts(
            CSharpCompilation.Create("User", references: [.. ApiReader.CoreLibraries, library]), library);
    }
}
