//! Which lines of a file are its header, its data, or skipped.

use super::cases::assert_all;
use super::*;

#[test]
fn no_row_is_taken_for_a_header_or_a_title() {
    let log =
        r#"10.0.0.1 - al [10/Oct/2000:13:55:36 -0700] "GET /a,b HTTP/1.0" 200 - "-" "x (y, z)""#;
    assert_all(
        "documents",
        &[
            (
                "25/03/2024,Rent,700,\n26/03/2024,Pay,,9",
                "",
                r#"[{"column_1":"2024-03-25","column_2":"Rent","column_3":700},{"column_1":"2024-03-26","column_2":"Pay","column_4":9}]"#,
            ),
            (
                ",capital\nFrance,Paris\nPeru,Lima",
                "",
                r#"[{"column_1":"France","capital":"Paris"},{"column_1":"Peru","capital":"Lima"}]"#,
            ),
            (
                "\"n\"\t\"m\"\n\"x\"\t1\t5",
                "",
                r#"[{"column_1":"x","n":1,"m":5}]"#,
            ),
            (
                "1,5;1,25;1,75",
                "",
                r#"[{"column_1":1.5,"column_2":1.25,"column_3":1.75}]"#,
            ),
            ("price\n1,5\n2,25", "", r#"[{"price":1.5},{"price":2.25}]"#),
            (
                "land,2019,2020\nPeru,5,7",
                "",
                r#"[{"land":"Peru","2019":5,"2020":7}]"#,
            ),
            (
                "Run: 7\nBy: Al\nOn: Monday, early\nAt: home\n\nid,name,n\n1,Bo,2",
                "",
                r#"[{"id":1,"name":"Bo","n":2}]"#,
            ),
            (
                "1#\"a;\"\"b\"\";c\"#5\n2#\"d;e;f\"#7",
                "",
                r#"[{"column_1":1,"column_2":"a;\"b\";c","column_3":5},{"column_1":2,"column_2":"d;e;f","column_3":7}]"#,
            ),
            (
                "1,\"#f00\"\n2,\"#0f0\"",
                "",
                r##"[{"column_1":1,"column_2":"#f00"},{"column_1":2,"column_2":"#0f0"}]"##,
            ),
            ("x  y\n 1  2", "--delimiter spaces", r#"[{"x":1,"y":2}]"#),
            (
                "firm,n\nShell,10\nBP,20\nTotal,15",
                "",
                r#"[{"firm":"Shell","n":10},{"firm":"BP","n":20},{"firm":"Total","n":15}]"#,
            ),
            (
                log,
                "",
                r#"[{"client":"10.0.0.1","user":"al","time":"2000-10-10T20:55:36Z","method":"GET","path":"/a,b","protocol":"HTTP/1.0","status":200,"user_agent":"x (y, z)"}]"#,
            ),
            (
                r#"{"count":2,"results":[{"a":1},{"a":2}],"next":null}"#,
                "",
                r#"[{"a":1},{"a":2}]"#,
            ),
            (
                r#"{"current_page":1,"from":1,"to":1,"data":[{"a":1}]}"#,
                "",
                r#"[{"a":1}]"#,
            ),
            (
                r#"{"took":1,"hits":{"total":{"value":1},"hits":[{"_id":"x","_score":1,"_source":{"a":1}}]}}"#,
                "",
                r#"[{"a":1}]"#,
            ),
            (
                "{\"results\":[{\"a\":1}],\"nextPage\":2}\n{\"results\":[{\"a\":2}]}\n{\"results\":[]}",
                "",
                r#"[{"a":1},{"a":2}]"#,
            ),
            (
                r#"{"users":[{"a":1}],"total":1,"skip":0,"limit":30}"#,
                "",
                r#"[{"a":1}]"#,
            ),
            (
                r#"{"count":2,"next":"b","results":[{"a":1}]} {"count":2,"results":[{"a":2}]}"#,
                "",
                r#"[{"a":1},{"a":2}]"#,
            ),
            (
                r#"{"total":3,"items":[{"a":1}]} {"total":5,"items":[]}"#,
                "",
                r#"[{"total":3,"items":[{"a":1}]},{"total":5,"items":[]}]"#,
            ),
            (
                r#"{"page":1,"status":"paid","items":[{"a":1}]} {"items":[]}"#,
                "",
                r#"[{"page":1,"status":"paid","items":[{"a":1}]},{"items":[]}]"#,
            ),
            (
                "{\"data\":[{\"a\":1}]}\n{\"b\":2}",
                "",
                r#"[{"data":[{"a":1}]},{"b":2}]"#,
            ),
            (
                "{\"id\":1,\"data\":[{\"a\":1}]}\n{\"id\":2,\"data\":[]}",
                "",
                r#"[{"id":1,"data":[{"a":1}]},{"id":2,"data":[]}]"#,
            ),
            (
                "[\"a, b\",\n\"c\" ]",
                "",
                r#"[{"value":"a, b"},{"value":"c"}]"#,
            ),
            (
                "{% x %}id,n\n{{ y }},1",
                "",
                r#"[{"{% x %}id":"{{ y }}","n":1}]"#,
            ),
            (
                r#"{"columns":["a",0],"data":[[1,"x"],[3,null]]}"#,
                "",
                r#"[{"a":1,"0":"x"},{"a":3,"0":null}]"#,
            ),
            (
                r#"{"columns":["a"],"index":[0,1],"data":[[1],[3]]}"#,
                "--records data",
                r#"[{"a":1},{"a":3}]"#,
            ),
            (
                r#"{"columns":["a","a"],"data":[[1,2]]}"#,
                "",
                r#"[{"a":1,"a_2":2}]"#,
            ),
            (
                r#"{"range":"A1:B3","majorDimension":"ROWS","values":[["a","b"],["x","y"],["z"]]}"#,
                "",
                r#"[{"a":"x","b":"y"},{"a":"z"}]"#,
            ),
            (
                r#"[{"page":1,"total":2},[{"a":1},{"a":2}]]"#,
                "",
                r#"[{"a":1},{"a":2}]"#,
            ),
            (r#"{"count":1,"items":[{"a":1}]}"#, "", r#"[{"a":1}]"#),
            (
                "n\tm\nx\t1\t5\ny\t2\t7",
                "",
                r#"[{"column_1":"x","n":1,"m":5},{"column_1":"y","n":2,"m":7}]"#,
            ),
            (
                r#"{"order":1,"lines":[{"a":1}]}"#,
                "--records .",
                r#"[{"order":1,"lines":[{"a":1}]}]"#,
            ),
        ],
    );
}

#[test]
fn in_doubt_a_line_is_data() {
    let header = r#"["1: Header"]"#;
    let none = "[]";
    let cases = [
        ("product,qty\nPens,2\nInk,3\nColgate Total,5", header),
        ("band,n\nA,1\nB,1\nTotal Eclipse,2\nC,5", header),
        (
            "land,n\nPeru,1204\nCuba,2311\nTotal America,3515",
            r#"["1: Header","4: Total"]"#,
        ),
        (
            "land,n\nPeru,1\nCuba,2\nGrand total:,3",
            r#"["1: Header","4: Total"]"#,
        ),
        (
            "no,street\n1,High St\n2,High St\nRose Cottage,\n4,High St",
            header,
        ),
        (
            "sku,name,qty\n1001,Pen,3\n1002,Ink,4\nGIFT CARD,,\n1003,Pad,5",
            header,
        ),
        ("task,count\nPlan,2\n* urgent fix,\nTest,3", header),
        ("name,n\nA,1\nB,2\nC,3\n+++,---\n--:--,--:--\nD,4", header),
        ("score,rank\n(withdrawn),\n12,1\n13,2", header),
        ("name,litres\nShell,20\nEsso,20\nTotal,40\nBP,35", header),
        ("score,rank\nabsent,tbc\n12,1\n13,2", header),
        ("name,age\n,unknown\nBob,12\nCy,13", header),
        ("no,floor\nB,G\n1,2\n3,4", header),
        (
            "time,speed,mass\ns,km/h,(stone)\n1,2,3\n4,5,6",
            r#"["1: Header","2: Units"]"#,
        ),
        (
            "#ff0000,red,1\n#00ff00,green,2\nnone,clear,3\nx,y,4\nz,w,5",
            none,
        ),
        (
            "# Colours, by us\n#name,n\nred,1\nblue,2",
            r#"["1: Title","2: Header"]"#,
        ),
        (
            "# Dump\n#\nid,n\n1,2\n#\n# The end\n#",
            r#"["1: Title","2: Title","3: Header","5: Note","6: Note","7: Note"]"#,
        ),
        ("id,name,n\nA1,x,1\n#2,y,2\nA3,z,3\n# 4,w", header),
        (
            "name,a,b\nAnn,1,2\nBob,3,4\n\nCy van Dam,,",
            r#"["1: Header","4: Blank"]"#,
        ),
        ("Ann,,,\nBob,1,2,3\nCy,4,5,6", none),
        ("Ann,Lee,,\nBob,Poe,2,3\nCy,Fox,5,6", none),
        ("Ann,unknown\nBob,12\nCy,13", none),
        ("S1,<0.5,<0.1\nS2,1.5,0.4\nS3,2.5,0.7", none),
        ("S1,ND,ND\nS2,1.5,0.4\nS3,2.5,0.7", none),
        ("Smith,DNF,DNF\nJones,12.5,13.1\nLee,12.9,13.4", none),
        ("Product,2022,2023\nPens,1900,2100\nInk,2050,1980", header),
        ("Ann,n.a.\nBob,12\nCy,13", none),
        ("Al,OK\nBo,OK\nCy,LATE", none),
        (
            "Aachen\nAalen\nBonn\nCelle\nEssen\nGera\nHof\nJena\nKiel\nMainz\nTrier",
            none,
        ),
        ("db_host,here\ndb_user,me\ndb_mode,fast", none),
        ("Home,Home\nCart,Cart\nHelp,Aide", none),
        ("A-7,red\nB-152,blue\nC-33,green", none),
        ("T-Shirt,Ann Lee\nPolo-Shirt,Bo Fox", none),
        (
            "Save|Ctrl+S|Cmd+S\nOpen|Ctrl+O|Cmd+O\nHelp|F1|Cmd+Shift+H",
            none,
        ),
        ("Find:,Chercher :\nnext,suivant\nSort by:,Trier par :", none),
        ("give up,v.放弃\nlook after,v.照顾\nat once,adv.立刻", none),
        ("Home Team,Away Team\nReal Oviedo,Aston Villa", header),
        ("Pen Name,Best Seller\nAnn Lee,Dark Water", header),
        ("Country,2023\nPeru,34\nCuba,11", header),
        (",0\n0,a\n1,b\n2,c", header),
        ("country,id,true\nPeru,pe,verdad\nItaly,it,vero", header),
    ];
    assert_all("skipped", &cases.map(|(file, skipped)| (file, "", skipped)));
    assert_all("refused", &cases.map(|(file, _)| (file, "", none)));
}

#[test]
fn a_first_row_that_is_only_likely_a_header_or_data_gets_a_warning() {
    for (file, expected) in [
        (
            "Ann,ill\nBob,12\nCy,13",
            Some("f: line 1 is taken for the names of the columns, but may be data"),
        ),
        (
            "Al,OK\nBo,OK\nCy,LATE",
            Some("f: line 1 is taken for data, but may name the columns"),
        ),
        (
            "Ann,none yet,not paid\nBob,12,13\nCy,14,15",
            Some("f: line 1 is taken for the names of the columns, but may be data"),
        ),
        (
            "Rent,2000,2100\nFood,450,470\nCar,300,310",
            Some("f: line 1 is taken for the names of the columns, but may be data"),
        ),
        (
            "Wares,2022,2023\nPens,1900,2100\nInk,2050,1980",
            Some("f: line 1 is taken for data, but may name the columns"),
        ),
        ("Name,Goals\nBob,12\nCy,13", None),
        ("name,city\nAnn,London", None),
        ("Ann,11\nBob,12", None),
    ] {
        assert_eq!(
            plan_for(&json!({}), file, "")
                .warnings
                .first()
                .map(|warning| warning.text.as_str()),
            expected,
            "{file}"
        );
    }
}

#[test]
fn a_skipped_line_that_may_be_a_row_gets_a_warning() {
    for (file, is_doubtful) in [
        ("name,n\nA,1\nB,2\nSubtotal,3\nC,4", true),
        ("name,n\nA,1\nB,2\nNote: late,\nC,4", true),
        ("no,street\n1,Elm\n2,Oak\nRose Cottage,", true),
        ("name,n\nA,1\nB,2\n---,---\nC,4", true),
        ("name,n\nA,1\nB,2\n---,---\nTotal,3", false),
        ("name,n\nA,1\nB,2\nTotal,3\nSource: us,", false),
    ] {
        let warnings = load(file).unwrap()["warnings"].to_string();
        assert_eq!(
            warnings.contains("line 4 is skipped") && warnings.contains("--all-rows"),
            is_doubtful,
            "{file:?}: {warnings}"
        );
    }
}

#[test]
fn a_row_above_the_table_is_not_lost_without_a_warning() {
    for (file, words, part, expected) in [
        (
            "Ann,12,\nBob,ill,away\nCy,13,5\nDi,14,6",
            "",
            "warnings",
            "line 1 is skipped as a title, but fits",
        ),
        (
            "\"Big Joe,1\nAl,2\nBo,3",
            "",
            "refused",
            "1: a quote is not closed",
        ),
        (
            "\"name,n\nAl,2\nBo,3",
            "--header-line 1",
            "warnings",
            "line 2 is taken for the names",
        ),
    ] {
        let found = load_with(file, words).unwrap();
        assert!(
            found[part].to_string().contains(expected),
            "{file:?}: {found}"
        );
    }
}

#[test]
fn a_row_of_units_is_skipped_and_one_that_may_be_gets_a_warning() {
    for (row, is_skipped, is_doubtful) in [
        (",,$,", true, false),
        (",pcs,₹,yyyy-mm-dd", true, false),
        ("-,kg,EUR,-", true, false),
        ("[-],[kg],[EUR],[-]", true, false),
        ("Unit:,crates,EUR,", true, false),
        (",crates,EUR,", false, true),
        ("text,kg,EUR,", false, true),
        ("Unit,unknown,,", false, false),
        ("Unit 7,none yet,,", false, false),
        ("Ulm,kg,2.5,", false, false),
        ("-,-,-,-", false, false),
    ] {
        let found = load(format!(
            "name,qty,price,day\n{row}\nKöln,1200,12.5,2024-03-25\nBonn,3,1234.75,2024-04-02\n"
        ))
        .unwrap();
        let says = |part: &str, text: &str| found[part].to_string().contains(text);
        assert_eq!(
            (
                says("skipped", "2: Units"),
                says("warnings", "may be units")
            ),
            (is_skipped, is_doubtful),
            "{row}: {found}"
        );
    }
}

#[test]
fn every_line_that_is_skipped_is_named() {
    let report = "Sales,\n\nshop,n\n,EUR\nA,1\nB,2\nTotal,3\n\nSource: us,\n";
    assert_all(
        "skipped",
        &[
            (
                report,
                "",
                r#"["1: Title","2: Blank","8: Blank","3: Header","4: Units","7: Total","9: Note"]"#,
            ),
            (
                " id | name\n----+-----\n  1 | Al\n  2 | Bo\n(2 rows)\n",
                "",
                r#"["1: Header","2: Ruler","5: Note"]"#,
            ),
            (
                "+----+\n| id | name |\n+----+\n| 1 | Al |\n+----+\n",
                "",
                r#"["1: Ruler","3: Ruler","5: Ruler","2: Header"]"#,
            ),
            (
                "| id | name |\n|:--|--:|\n| 1 | Al |\n",
                "",
                r#"["1: Header","2: Ruler"]"#,
            ),
            (
                report,
                "--all-rows",
                r#"["1: Title","2: Blank","8: Blank","3: Header"]"#,
            ),
            (
                "{\"count\":1,\n\"data\":[{\"a\":1}]}",
                "",
                r#"["1: Envelope"]"#,
            ),
        ],
    );
    let refused = load("a,b,c\nx,1,2\ny,3,4\nz,5,6\n\nd,e\nw,7\n").unwrap()["refused"].to_string();
    assert_eq!(refused.matches("--header-line 6").count(), 2, "{refused}");
}
