using System.Collections;
using Milena.Sql.Analysis;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;

namespace Milena.Sql.Postgres.Analysis;

/// <summary>Logic with three values, comparisons and arithmetic. Other operators are functions.</summary>
internal sealed partial class PgCompiler
{
    private const string NotDistinct = "IS NOT DISTINCT";

    /// <exception cref="SqlException">The types have no such operator.</exception>
    public Compiled Operator(string sign, Compiled left, Compiled right)
    {
        // A comparison of rows has an operator for each field, also for nested ones.
        StatementBudget.Step(Sizes.PlanNode);
        if (sign is "=" or "<>" or "<" or "<=" or ">" or ">=" or NotDistinct)
        {
            return Comparison(sign, left, right);
        }

        if (sign is "+" or "-" or "*" or "/" or "%" && TypeOf(left, right) is { } type && PgArithmetic.Find(sign, type) is { } calculate)
        {
            type = PgTypes.Unlimited(type);
            return Strict(type, Cast(left, type), Cast(right, type), calculate);
        }

        return Apply(sign, [left, right]) ?? throw NoOperator(sign, left, right);
    }

    /// <summary>The type in which two values are compared or calculated with; null if there is none.</summary>
    public static SqlType? TypeOf(Compiled left, Compiled right)
    {
        var first = left.IsUntyped ? null : left.Type;
        var second = right.IsUntyped ? null : right.Type;
        if (first is null || second is null)
        {
            // A literal is not cut to the length of a "char".
            return (first ?? second) is { } known && known != PgTypes.Char ? PgTypes.Unlimited(known) : SqlType.String;
        }

        // A real has too few digits for the other numbers.
        var type = PgCasts.Common(first, second);
        return type == PgTypes.Real && first != second ? SqlType.Double : type;
    }

    private static SqlException NoOperator(string sign, Compiled? left, Compiled right) => SqlError.Of(
        SqlError.UndefinedFunction,
        $"operator does not exist: {(left is null ? "" : Shown(left) + " ")}{(sign == NotDistinct ? "=" : sign)} {Shown(right)}");

    private static string Shown(Compiled value) => PgTypes.Display(value.IsUntyped ? null : value.Type);

    /// <summary>A value that is read from a place of a small row, which the caller makes for each evaluation.</summary>
    private static Compiled Slot(SqlType? type, int index) => new(type, row => row[index]);

    /// <summary>A constant needs no place, and a literal must stay one to take a type.</summary>
    private static Compiled SlotFor(Compiled value, int index) => value.IsConstant ? value : Slot(value.Type, index);

    /// <param name="decisive">The value of a part that decides: true for OR, and false for AND.</param>
    private static Compiled Logic(bool decisive, params Compiled[] parts) => Of(SqlType.Boolean, parts, row =>
    {
        var result = Box(!decisive);
        foreach (var part in parts)
        {
            var value = part.Evaluate(row);
            if (value is bool flag && flag == decisive)
            {
                return value;
            }

            result = value is null ? null : result;
        }

        return result;
    });

    private static Compiled Not(Compiled value) => Strict(SqlType.Boolean, value, flag => Box(!(bool)flag));

    private Compiled Unary(Unary unary)
    {
        switch (unary.Operator)
        {
            case "NOT":
                return Not(Condition(unary.Operand, "NOT"));
            case "IS NOT NULL":
                return IsNull(unary.Operand, isNull: false);
            case "IS TRUE" or "IS FALSE":
                var test = Condition(unary.Operand, unary.Operator);
                var wanted = unary.Operator == "IS TRUE";
                return Of(SqlType.Boolean, [test], row => Box(test.Evaluate(row) is bool flag && flag == wanted));
            default:
                var value = Compile(unary.Operand);
                return Apply(unary.Operator, [value]) ?? throw NoOperator(unary.Operator, null, value);
        }
    }

    private Compiled IsNull(Expression expression, bool isNull)
    {
        var values = (expression is RowOf row ? row.Items : [expression]).Select(Compile);
        var tests = values.Select(value => Of(SqlType.Boolean, [value], input => Box((value.Evaluate(input) is null) == isNull))).ToArray();
        return tests is [var only] ? only : Logic(false, tests);
    }

    private Compiled Binary(Binary binary)
    {
        switch (binary)
        {
            case { Operator: "AND" or "OR" }:
                // A long chain is a left-deep tree. Use a loop, to avoid one level of recursion per part.
                var parts = new Stack<Expression>();
                var first = (Expression)binary;
                for (; first is Binary chain && chain.Operator == binary.Operator; first = chain.Left)
                {
                    parts.Push(chain.Right);
                }

                return Logic(binary.Operator == "OR", [.. parts.Prepend(first).Select(part => Condition(part, binary.Operator))]);
            case { Operator: "BETWEEN SYMMETRIC", Right: RowOf bounds }:
                return Between(binary.Left, bounds.Items[0], bounds.Items[1], isSymmetric: true);
            case { Left: RowOf left, Right: RowOf right }:
                return Rows(binary.Operator, [.. left.Items.Select(Compile)], [.. right.Items.Select(Compile)]);
            default:
                return Operator(
                    binary.Operator, binary.Right is Literal ? Compile(binary.Left) : Operand(binary.Left), Operand(binary.Right));
        }
    }

    private Compiled Comparison(string sign, Compiled left, Compiled right)
    {
        if (left.Type is StructType { Fields: [("f1", _), ..] } first && right.Type is StructType { Fields: [("f1", _), ..] } second)
        {
            return Rows(sign, [.. first.Fields.Select((_, at) => Field(left, at))], [.. second.Fields.Select((_, at) => Field(right, at))]);
        }

        var isEquality = sign is "=" or "<>" or NotDistinct;
        var type = TypeOf(left, right);
        if (type is null || type == PgTypes.Json || (!isEquality && (type is MapType || type == PgTypes.Jsonb)))
        {
            throw NoOperator(sign, left, right);
        }

        (left, right) = (Comparable(left, type), Comparable(right, type));
        Func<object, object, int> compare = type == SqlType.Double || type == PgTypes.Real ? (x, y) => Compare((double)x, (double)y) : Values.Compare;
        Func<object, object, object?> test = sign switch
        {
            "=" or NotDistinct => (x, y) => Box(Values.AreEqual(x, y)),
            "<>" => (x, y) => Box(!Values.AreEqual(x, y)),
            "<" => (x, y) => Box(compare(x, y) < 0),
            "<=" => (x, y) => Box(compare(x, y) <= 0),
            ">" => (x, y) => Box(compare(x, y) > 0),
            _ => (x, y) => Box(compare(x, y) >= 0),
        };
        return sign == NotDistinct
            ? Of(SqlType.Boolean, [left, right], row => Box(Values.AreEqual(left.Evaluate(row), right.Evaluate(row))))
            : Strict(SqlType.Boolean, left, right, test);
    }

    /// <summary>Casts a value for a comparison. The spaces that pad a <c>character(n)</c> do not count.</summary>
    private Compiled Comparable(Compiled value, SqlType type) => type == PgTypes.Bpchar ? Cast(Cast(value, type), SqlType.String) : Cast(value, type);

    /// <summary>NaN is the largest number.</summary>
    private static int Compare(double left, double right) =>
        double.IsNaN(left) || double.IsNaN(right) ? right.CompareTo(left) : left.CompareTo(right);

    /// <summary>Rows are ordered by their first fields that differ.</summary>
    private Compiled Rows(string sign, Compiled[] left, Compiled[] right)
    {
        CheckFields(left.Length, right.Length);
        if (sign is "=" or "<>" or NotDistinct)
        {
            return Logic(sign == "<>", [.. left.Zip(right, (first, second) => Operator(sign, first, second))]);
        }

        Compiled[] Tests(string by) => [.. left.Zip(right, (first, second) => Operator(by, SlotFor(first, 0), SlotFor(second, 1)))];
        var equal = Tests("=");
        var tests = Tests(sign);
        return Of(SqlType.Boolean, [.. left, .. right], row =>
        {
            for (var i = 0; ; i++)
            {
                object?[] pair = [left[i].Evaluate(row), right[i].Evaluate(row)];
                if (i == left.Length - 1 || equal[i].Evaluate(pair) is not true)
                {
                    return tests[i].Evaluate(pair);
                }
            }
        });
    }

    private static void CheckFields(int left, int right)
    {
        if (left != right)
        {
            throw SqlError.Of(SqlError.SyntaxError, "the two rows differ in length; compare rows with the same number of values");
        }
    }

    /// <summary>Compares field by field, so that a literal in a row takes the type of the field that it meets.</summary>
    private Compiled RowIn(RowOf wanted, List<RowOf> rows)
    {
        rows.ForEach(row => CheckFields(wanted.Items.Count, row.Items.Count));
        Compiled[] fields = [.. wanted.Items.Select(Compile)];
        var tests = rows.ConvertAll(row => row.Items.Select((item, at) => Test("=", fields[at], Compile(item))).ToArray());
        return new Compiled(SqlType.Boolean, row =>
        {
            var known = System.Array.ConvertAll(fields, field => field.Evaluate(row));
            return Decide(true, tests.Select(all => Decide(false, all.Select((test, at) => test(known[at], row)))));
        });
    }

    /// <summary>Compares a value that was evaluated once for several comparisons with an expression of the row.</summary>
    private Func<object?, object?[], object?> Test(string sign, Compiled value, Compiled other)
    {
        var test = Operator(sign, SlotFor(value, 0), SlotFor(other, 1));
        return (known, row) => test.Evaluate([known, other.IsConstant ? null : other.Evaluate(row)]);
    }

    private Compiled Between(Expression subject, Expression from, Expression to, bool isSymmetric)
    {
        Compiled[] parts = [Compile(subject), Operand(from), Operand(to)];
        var isCheap = !isSymmetric && (subject is ColumnReference || parts[0].IsConstant);
        var slots = parts.Select((part, index) => isCheap ? part : SlotFor(part, index)).ToArray();
        Compiled Within(int low, int high) => Logic(false, Operator(">=", slots[0], slots[low]), Operator("<=", slots[0], slots[high]));
        var test = isSymmetric ? Logic(true, Within(1, 2), Within(2, 1)) : Within(1, 2);
        return isCheap ? test : Of(SqlType.Boolean, parts, row => test.Evaluate(System.Array.ConvertAll(parts, part => part.Evaluate(row))));
    }

    private Compiled In(Compiled value, Compiled[] items)
    {
        if (value.Type is not StructType && items.All(item => item.IsConstant)
            && items.Select(item => TypeOf(value, item)).Distinct().ToList() is [{ } type] && type != PgTypes.Json)
        {
            return Among(Comparable(value, type), Array([.. items.Select(item => Comparable(item, type))]));
        }

        var tests = System.Array.ConvertAll(items, item => Test("=", value, item));
        return Of(SqlType.Boolean, [value, .. items], row =>
        {
            var operand = value.Evaluate(row);
            return Decide(true, tests.Select(test => test(operand, row)));
        });
    }

    /// <summary>Looks a value up in a constant array of the same type.</summary>
    private static Compiled Among(Compiled value, Compiled array)
    {
        var guard = new CallGuard(Growth.None);
        var known = new Lazy<HashSet<SqlKey>?>(() =>
        {
            var items = array.Evaluate([]) as IList;
            guard.KeepBytes(3L * Sizes.Entry * (items?.Count ?? 0));
            return items?.Cast<object?>().Select(item => new SqlKey([item])).ToHashSet();
        });
        var none = new SqlKey([null]);
        return Of(SqlType.Boolean, [value], row => known.Value is not { } set ? null
            : set.Count == 0 ? False
            : value.Evaluate(row) is not { } wanted ? null
            : set.Contains(new SqlKey([wanted])) ? True
            : set.Contains(none) ? null
            : False);
    }

    private static object? Decide(bool decisive, IEnumerable<object?> values)
    {
        var result = Box(!decisive);
        foreach (var value in values)
        {
            if (value is bool flag && flag == decisive)
            {
                return value;
            }

            result = value is null ? null : result;
        }

        return result;
    }

    private Compiled Quantified(Quantified any)
    {
        var value = Compile(any.Value);
        var array = Compile(any.Array);
        array = array.IsUntyped ? Cast(array, new ArrayType(PgTypes.Unlimited(Settled(value).Type!))) : array;
        var item = Slot(
            PgTypes.ItemOf(array.Type) ?? throw SqlError.Of(SqlError.WrongObjectType,
                "ANY and ALL take an array or a subquery in their parentheses"), 1);
        var test = Operator(any.Operator, SlotFor(value, 0), item);
        if (test.Type != SqlType.Boolean)
        {
            throw SqlError.Of(SqlError.WrongObjectType, "ANY and ALL need a comparison before them, such as = or <");
        }

        if (array.IsConstant && any.Operator == (any.IsAll ? "<>" : "=") && value.Type is not StructType
            && TypeOf(value, item) is { } type && type != PgTypes.Bpchar)
        {
            var among = Among(Cast(value, type), Cast(array, new ArrayType(type)));
            return any.IsAll ? Not(among) : among;
        }

        return Of(SqlType.Boolean, [value, array], row => array.Evaluate(row) is IList items && value.Evaluate(row) is var known
            ? Decide(!any.IsAll, items.Cast<object?>().Select(entry => test.Evaluate([known, entry])))
            : null);
    }
}
