//! Small files that are easily misread.

use super::*;

/// Compares one part of the outcome of each file, loaded with its options, with some JSON.
fn assert_all(part: &str, cases: &[(&str, &str, &str)]) {
    let wrong = cases.iter().filter_map(|(file, words, expected)| {
        let found = load_with(file, words).map(|outcome| outcome[part].clone());
        (found != Ok(serde_json::from_str(expected).unwrap())).then(|| format!("{file:?} {words}: {found:?}\n"))
    });
    let wrong: String = wrong.collect();
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn a_value_changes_only_when_its_meaning_is_certain() {
    assert_all(
        "documents",
        &[
            ("day\n03.05.2024", "", r#"[{"day":"2024-05-03"}]"#),
            ("day\n03.05.2024", "--date-format day=MM.dd.yyyy", r#"[{"day":"2024-03-05"}]"#),
            ("day\n01/02/2024", "--date-format dd/MM/yyyy", r#"[{"day":"2024-02-01"}]"#),
            ("day\n24/02/01", "--date-format yy/MM/dd", r#"[{"day":"2024-02-01"}]"#),
            ("day\n2024-02-01", "--date-format day=yyyy-dd-MM", r#"[{"day":"2024-01-02T00:00:00Z"}]"#),
            ("from,to\n01/02/2024,13/02/2024", "", r#"[{"from":"2024-02-01","to":"2024-02-13"}]"#),
            (
                "docker,b,c,Datum\n20.10.17,2024.1.15,31-10-45,20.10.17",
                "",
                r#"[{"docker":"20.10.17","b":"2024.1.15","c":"31-10-45","Datum":"2017-10-20"}]"#,
            ),
            (r#"{"v":"20.10.17"}"#, "", r#"[{"v":"20.10.17"}]"#),
            ("a,b,version,c\n01.10,12E3,1.10,1.", "", r#"[{"a":"01.10","b":"12E3","version":"1.10","c":"1."}]"#),
            ("a,b\n1.1,5%\n1.10,7", "", r#"[{"a":"1.1","b":"5%"},{"a":"1.10","b":"7"}]"#),
            ("lat;price\n52.520;12,5", "--decimal lat=point", r#"[{"lat":52.52,"price":12.5}]"#),
            ("lat;price\n52.520;12,5", "--decimal point", r#"[{"lat":52.52,"price":"12,5"}]"#),
        ],
    );
}

#[test]
fn what_is_not_certain_is_asked_with_the_options_that_answer_it() {
    let lists = format!("id,tags\n{}", "1,a|b|c\n".repeat(30));
    for (file, expected) in [
        (lists.as_str(), "--delimiter , --delimiter |"),
        ("1,a|b|c\n2,d|e|f\n", "in line 1 may be one cell or several --delimiter | --delimiter ,"),
        ("a;b;c,1\nd;e;f,2\n", "--delimiter ; --delimiter ,"),
        ("1|a,b,c\n2|d,e,f\n", "--delimiter , --delimiter |"),
        ("day,n\n01/02/2024,1\n03/04/2024,2\n", "[01/02/2024] in line 2 --date-format dd/MM/yyyy --date-format MM/dd/yyyy"),
        ("a,date\nx,45376\n", "spreadsheet"),
        ("a,b\nx,1\ny,2\n\nc,d,e,f\nx,1,2,4\ny,3,5,7\nz,4,6,9\nw,1,5,8\n", "--header-line 1 --header-line 5"),
        ("name,city\nAl,Rome\nBo,Oslo\nc,d,e,f\nx,1,2,4\ny,3,5,7\nz,4,6,9\nw,1,5,8\n", "--header-line 1 --header-line 4"),
        ("Peru,2020\nChile,5\nCuba,7\n", "--header-line 1 --header-line 0"),
        ("name,OK\nBo,OK\nCy,LATE\n", "--header-line 1 --header-line 0"),
        ("Part 1,of us\nPart 2,of them\nPart 3,of all\n\nname,type\nx,y\n", "--header-line 5 --header-line 0"),
        ("1#Elm St#Rome, NY\n2#Oak St#Troy, NY\n", "--delimiter # --delimiter ,"),
        (r#"{"order":7,"customer":"Ann","data":[{"a":1},{"a":2}]}"#, "--records data --records ."),
        (r#"{"country":"Peru","results":[{"a":1}]}"#, "--records results --records ."),
        (r#"{"number":7,"status":"paid","total":30,"items":[{"a":1}]}"#, "--records items --records ."),
        (r#"{"status":"paid","total":30,"items":[{"a":1}]}"#, "--records items --records ."),
        ("\"a\" \"b\"\n\"1\" 5 7\n\"2\" 6 8\n", "--delimiter spaces"),
        ("Ann\nBo\nCy\nDi\nEd\nFay\n\nid,name,city\n1,Al,Rome\n", "--header-line 8 --delimiter none"),
        ("Plan\nof us\nfor May\nand June\n\n--,--,--\nid,name,city\n\nThe end\n", "--header-line 7 --delimiter none"),
        ("1,5\n2,25\n", "--delimiter , --delimiter none"),
        ("x  y\n1  2\n30 4\n", "--delimiter spaces"),
        ("town  n  price\nBonn  1  2,5\nKiel  3  4,5\n", "--delimiter spaces --delimiter ,"),
        ("Prices\n\ntown  n  price\nBonn  1  2.5\nKiel  3  4.5\n", "--delimiter spaces --delimiter none"),
        ("2024-03-05 10:15:01,123 INFO started, at last\n2024-03-05 10:15:02,004 WARN slow\n", "--format lines"),
        (r#"{"order":1,"lines":[{"a":1}]}"#, "--records lines --records ."),
        (r#"{"x":{"a":1},"y":{"a":2}}"#, "--records *"),
        (r#"{"majorDimension":"COLUMNS","values":[["a","x"],["b","y"]]}"#, "majorDimension=ROWS --records ."),
        (r#"{"columns":["a"],"index":["x"],"data":[[1]]}"#, "without [index] --records data --records ."),
        (r#"{"columns":["a"],"index":[0,1,"#, "without [index] --records data --records ."),
    ] {
        let found = load(file);
        assert!(found.as_ref().is_err_and(|question| question.contains(expected)), "{file:?}: {found:?}");
    }
}

#[test]
fn a_second_delimiter_that_is_explained_stays_in_its_cell() {
    for (file, words, cell) in [
        ("1,a|b|c\n2,d|e|f\n", "--delimiter ,", "d|e|f"),
        ("1,\"a|b|c\"\n2,\"d|e|f\"\n", "", "d|e|f"),
        ("1|Lee, Ann\n2|Fox, Bo\n", "", "Fox, Bo"),
        ("1|Lee,Ann|5\n2|Fox,Bo|7\n", "", "Fox,Bo"),
        ("1|5|a,b\n2|7|c,d,e\n", "", "c,d,e"),
        ("id|tags\n1|a,b\n2|c,d\n", "", "c,d"),
        ("1\ta,b\n2\tc,d\n", "", "c,d"),
        ("1;size 1,5\n2;size 2,5\n", "", "size 2,5"),
    ] {
        let found = load_with(file, words).map(|outcome| outcome["documents"].to_string());
        assert!(found.as_ref().is_ok_and(|documents| documents.contains(&format!(":\"{cell}\""))), "{file:?}: {found:?}");
    }
}

#[test]
fn an_encoding_is_right_or_asked() {
    use encoding_rs::{GBK, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252, WINDOWS_1254};
    for (encoding, text, is_certain) in [
        (WINDOWS_1252, "Pens at £12.50", true),
        (WINDOWS_1252, "Spend (£m)", true),
        (WINDOWS_1252, "20°C – it’s 5 m³", true),
        (WINDOWS_1252, "Müller Straße", true),
        (WINDOWS_1252, "Tromsø", false),
        (WINDOWS_1252, "crème brûlée", false),
        (WINDOWS_1250, "Łukasz z Łodzi", true),
        (WINDOWS_1250, "12 zł", false),
        (WINDOWS_1250, "Dvořák", false),
        (WINDOWS_1254, "Işık Yılmaz, İstanbul", false),
        (WINDOWS_1251, "Иван Петров из Москвы", true),
        (SHIFT_JIS, "東京都の人口です", true),
        (SHIFT_JIS, "リスク", true),
        (GBK, "北京", false),
    ] {
        match load(encoding.encode(&format!("a;n\n{text};1\n")).0) {
            Ok(found) => assert_eq!(found["documents"][0]["a"], text),
            Err(question) => assert!(!is_certain && question.contains("--encoding"), "{text}: {question}"),
        }
    }
    for (encoding, word, stranger) in [(encoding_rs::MACINTOSH, "Supplément", "Peña"), (WINDOWS_1250, "počítačová zložitosť", "Müller")]
    {
        let rows: String = ('a'..='z').chain('A'..='Z').map(|initial| format!("{initial}.{word};1\n")).collect();
        let found = load(encoding.encode(&format!("a;n\n{stranger};1\n{rows}")).0).unwrap();
        assert_eq!(found["documents"][1]["a"], format!("a.{word}"));
    }
    assert_eq!(load(b"a;p\nx;12,50 \xa4\ny;3,00 \xa4\n").unwrap()["documents"][0]["p"], 12.5);
    assert!(load(b"street,n\nStra\xe1e,1\n").unwrap_err().contains("--encoding ibm850"));
    assert!(load(b"town|n\nGda\xf1sk|1\nGda\xf1sk|2\nGda\xf1sk|3\n").unwrap_err().contains("--encoding windows-1250"));
    assert_eq!(load(b"item,cost\nPens,\xa312.50\n").unwrap()["documents"], json!([{"item": "Pens", "cost": 12.5}]));
    assert_eq!(load_with(b"a,n\nM\x81ller \x9c5\xfd,1\n", "--encoding cp850").unwrap()["documents"][0]["a"], "Müller £5²");
}

#[test]
fn no_row_is_taken_for_a_header_or_a_title() {
    let log = r#"10.0.0.1 - al [10/Oct/2000:13:55:36 -0700] "GET /a,b HTTP/1.0" 200 - "-" "x (y, z)""#;
    assert_all(
        "documents",
        &[
            (
                "25/03/2024,Rent,700,\n26/03/2024,Pay,,9",
                "",
                r#"[{"column_1":"2024-03-25","column_2":"Rent","column_3":700},{"column_1":"2024-03-26","column_2":"Pay","column_4":9}]"#,
            ),
            (",capital\nFrance,Paris\nPeru,Lima", "", r#"[{"column_1":"France","capital":"Paris"},{"column_1":"Peru","capital":"Lima"}]"#),
            ("\"n\"\t\"m\"\n\"x\"\t1\t5", "", r#"[{"column_1":"x","n":1,"m":5}]"#),
            ("1,5;1,25;1,75", "", r#"[{"column_1":1.5,"column_2":1.25,"column_3":1.75}]"#),
            ("price\n1,5\n2,25", "", r#"[{"price":1.5},{"price":2.25}]"#),
            ("land,2019,2020\nPeru,5,7", "", r#"[{"land":"Peru","2019":5,"2020":7}]"#),
            ("Run: 7\nBy: Al\nOn: Monday, early\nAt: home\n\nid,name,n\n1,Bo,2", "", r#"[{"id":1,"name":"Bo","n":2}]"#),
            (
                "1#\"a;\"\"b\"\";c\"#5\n2#\"d;e;f\"#7",
                "",
                r#"[{"column_1":1,"column_2":"a;\"b\";c","column_3":5},{"column_1":2,"column_2":"d;e;f","column_3":7}]"#,
            ),
            ("1,\"#f00\"\n2,\"#0f0\"", "", r##"[{"column_1":1,"column_2":"#f00"},{"column_1":2,"column_2":"#0f0"}]"##),
            ("x  y\n 1  2", "--delimiter spaces", r#"[{"x":1,"y":2}]"#),
            ("firm,n\nShell,10\nBP,20\nTotal,15", "", r#"[{"firm":"Shell","n":10},{"firm":"BP","n":20},{"firm":"Total","n":15}]"#),
            (
                log,
                "",
                r#"[{"client":"10.0.0.1","user":"al","time":"2000-10-10T20:55:36Z","method":"GET","path":"/a,b","protocol":"HTTP/1.0","status":200,"user_agent":"x (y, z)"}]"#,
            ),
            (r#"{"count":2,"results":[{"a":1},{"a":2}],"next":null}"#, "", r#"[{"a":1},{"a":2}]"#),
            (r#"{"current_page":1,"from":1,"to":1,"data":[{"a":1}]}"#, "", r#"[{"a":1}]"#),
            (r#"{"took":1,"hits":{"total":{"value":1},"hits":[{"_id":"x","_score":1,"_source":{"a":1}}]}}"#, "", r#"[{"a":1}]"#),
            ("{\"results\":[{\"a\":1}],\"nextPage\":2}\n{\"results\":[{\"a\":2}]}\n{\"results\":[]}", "", r#"[{"a":1},{"a":2}]"#),
            (r#"{"users":[{"a":1}],"total":1,"skip":0,"limit":30}"#, "", r#"[{"a":1}]"#),
            (r#"{"count":2,"next":"b","results":[{"a":1}]} {"count":2,"results":[{"a":2}]}"#, "", r#"[{"a":1},{"a":2}]"#),
            (r#"{"total":3,"items":[{"a":1}]} {"total":5,"items":[]}"#, "", r#"[{"total":3,"items":[{"a":1}]},{"total":5,"items":[]}]"#),
            (
                r#"{"page":1,"status":"paid","items":[{"a":1}]} {"items":[]}"#,
                "",
                r#"[{"page":1,"status":"paid","items":[{"a":1}]},{"items":[]}]"#,
            ),
            ("{\"data\":[{\"a\":1}]}\n{\"b\":2}", "", r#"[{"data":[{"a":1}]},{"b":2}]"#),
            ("{\"id\":1,\"data\":[{\"a\":1}]}\n{\"id\":2,\"data\":[]}", "", r#"[{"id":1,"data":[{"a":1}]},{"id":2,"data":[]}]"#),
            ("[\"a, b\",\n\"c\" ]", "", r#"[{"value":"a, b"},{"value":"c"}]"#),
            ("{% x %}id,n\n{{ y }},1", "", r#"[{"{% x %}id":"{{ y }}","n":1}]"#),
            (r#"{"columns":["a",0],"data":[[1,"x"],[3,null]]}"#, "", r#"[{"a":1,"0":"x"},{"a":3,"0":null}]"#),
            (r#"{"columns":["a"],"index":[0,1],"data":[[1],[3]]}"#, "--records data", r#"[{"a":1},{"a":3}]"#),
            (r#"{"columns":["a","a"],"data":[[1,2]]}"#, "", r#"[{"a":1,"a_2":2}]"#),
            (r#"{"range":"A1:B3","majorDimension":"ROWS","values":[["a","b"],["x","y"],["z"]]}"#, "", r#"[{"a":"x","b":"y"},{"a":"z"}]"#),
            (r#"[{"page":1,"total":2},[{"a":1},{"a":2}]]"#, "", r#"[{"a":1},{"a":2}]"#),
            (r#"{"count":1,"items":[{"a":1}]}"#, "", r#"[{"a":1}]"#),
            ("n\tm\nx\t1\t5\ny\t2\t7", "", r#"[{"column_1":"x","n":1,"m":5},{"column_1":"y","n":2,"m":7}]"#),
            (r#"{"order":1,"lines":[{"a":1}]}"#, "--records .", r#"[{"order":1,"lines":[{"a":1}]}]"#),
        ],
    );
}

#[test]
fn in_doubt_a_line_is_data() {
    let (header, none) = (r#"["1: Header"]"#, "[]");
    let cases = [
        ("product,qty\nPens,2\nInk,3\nColgate Total,5", header),
        ("band,n\nA,1\nB,1\nTotal Eclipse,2\nC,5", header),
        ("land,n\nPeru,1204\nCuba,2311\nTotal America,3515", r#"["1: Header","4: Total"]"#),
        ("land,n\nPeru,1\nCuba,2\nGrand total:,3", r#"["1: Header","4: Total"]"#),
        ("no,street\n1,High St\n2,High St\nRose Cottage,\n4,High St", header),
        ("sku,name,qty\n1001,Pen,3\n1002,Ink,4\nGIFT CARD,,\n1003,Pad,5", header),
        ("task,count\nPlan,2\n* urgent fix,\nTest,3", header),
        ("name,n\nA,1\nB,2\nC,3\n+++,---\n--:--,--:--\nD,4", header),
        ("score,rank\n(withdrawn),\n12,1\n13,2", header),
        ("name,litres\nShell,20\nEsso,20\nTotal,40\nBP,35", header),
        ("score,rank\nabsent,tbc\n12,1\n13,2", header),
        ("name,age\n,unknown\nBob,12\nCy,13", header),
        ("no,floor\nB,G\n1,2\n3,4", header),
        ("time,speed,mass\ns,km/h,(stone)\n1,2,3\n4,5,6", r#"["1: Header","2: Units"]"#),
        ("#ff0000,red,1\n#00ff00,green,2\nnone,clear,3\nx,y,4\nz,w,5", none),
        ("# Colours, by us\n#name,n\nred,1\nblue,2", r#"["1: Title","2: Header"]"#),
        ("# Dump\n#\nid,n\n1,2\n#\n# The end\n#", r#"["1: Title","2: Title","3: Header","5: Note","6: Note","7: Note"]"#),
        ("id,name,n\nA1,x,1\n#2,y,2\nA3,z,3\n# 4,w", header),
        ("name,a,b\nAnn,1,2\nBob,3,4\n\nCy van Dam,,", r#"["1: Header","4: Blank"]"#),
        ("Ann,,,\nBob,1,2,3\nCy,4,5,6", none),
        ("Ann,Lee,,\nBob,Poe,2,3\nCy,Fox,5,6", none),
        ("Ann,unknown\nBob,12\nCy,13", none),
        ("S1,<0.5,<0.1\nS2,1.5,0.4\nS3,2.5,0.7", none),
        ("S1,ND,ND\nS2,1.5,0.4\nS3,2.5,0.7", none),
        ("Smith,DNF,DNF\nJones,12.5,13.1\nLee,12.9,13.4", none),
        ("Product,2022,2023\nPens,1900,2100\nInk,2050,1980", header),
        ("Ann,n.a.\nBob,12\nCy,13", none),
        ("Al,OK\nBo,OK\nCy,LATE", none),
        ("Aachen\nAalen\nBonn\nCelle\nEssen\nGera\nHof\nJena\nKiel\nMainz\nTrier", none),
        ("db_host,here\ndb_user,me\ndb_mode,fast", none),
        ("Home,Home\nCart,Cart\nHelp,Aide", none),
        ("A-7,red\nB-152,blue\nC-33,green", none),
        ("T-Shirt,Ann Lee\nPolo-Shirt,Bo Fox", none),
        ("Save|Ctrl+S|Cmd+S\nOpen|Ctrl+O|Cmd+O\nHelp|F1|Cmd+Shift+H", none),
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
        ("Ann,ill\nBob,12\nCy,13", Some("f: line 1 is taken for the names of the columns, but may be data")),
        ("Al,OK\nBo,OK\nCy,LATE", Some("f: line 1 is taken for data, but may name the columns")),
        ("Ann,none yet,not paid\nBob,12,13\nCy,14,15", Some("f: line 1 is taken for the names of the columns, but may be data")),
        ("Rent,2000,2100\nFood,450,470\nCar,300,310", Some("f: line 1 is taken for the names of the columns, but may be data")),
        ("Wares,2022,2023\nPens,1900,2100\nInk,2050,1980", Some("f: line 1 is taken for data, but may name the columns")),
        ("Name,Goals\nBob,12\nCy,13", None),
        ("name,city\nAnn,London", None),
        ("Ann,11\nBob,12", None),
    ] {
        assert_eq!(plan_for(&json!({}), file, "").warnings.first().map(|warning| warning.text.as_str()), expected, "{file}");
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
        assert_eq!(warnings.contains("line 4 is skipped") && warnings.contains("--all-rows"), is_doubtful, "{file:?}: {warnings}");
    }
}

#[test]
fn a_row_above_the_table_is_not_lost_without_a_warning() {
    for (file, words, part, expected) in [
        ("Ann,12,\nBob,ill,away\nCy,13,5\nDi,14,6", "", "warnings", "line 1 is skipped as a title, but fits"),
        ("\"Big Joe,1\nAl,2\nBo,3", "", "refused", "1: a quote is not closed"),
        ("\"name,n\nAl,2\nBo,3", "--header-line 1", "warnings", "line 2 is taken for the names"),
    ] {
        let found = load_with(file, words).unwrap();
        assert!(found[part].to_string().contains(expected), "{file:?}: {found}");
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
        let found = load(format!("name,qty,price,day\n{row}\nKöln,1200,12.5,2024-03-25\nBonn,3,1234.75,2024-04-02\n")).unwrap();
        let says = |part: &str, text: &str| found[part].to_string().contains(text);
        assert_eq!((says("skipped", "2: Units"), says("warnings", "may be units")), (is_skipped, is_doubtful), "{row}: {found}");
    }
}

#[test]
fn every_line_that_is_skipped_is_named() {
    let report = "Sales,\n\nshop,n\n,EUR\nA,1\nB,2\nTotal,3\n\nSource: us,\n";
    assert_all(
        "skipped",
        &[
            (report, "", r#"["1: Title","2: Blank","8: Blank","3: Header","4: Units","7: Total","9: Note"]"#),
            (" id | name\n----+-----\n  1 | Al\n  2 | Bo\n(2 rows)\n", "", r#"["1: Header","2: Ruler","5: Note"]"#),
            ("+----+\n| id | name |\n+----+\n| 1 | Al |\n+----+\n", "", r#"["1: Ruler","3: Ruler","5: Ruler","2: Header"]"#),
            ("| id | name |\n|:--|--:|\n| 1 | Al |\n", "", r#"["1: Header","2: Ruler"]"#),
            (report, "--all-rows", r#"["1: Title","2: Blank","8: Blank","3: Header"]"#),
            ("{\"count\":1,\n\"data\":[{\"a\":1}]}", "", r#"["1: Envelope"]"#),
        ],
    );
    let refused = load("a,b,c\nx,1,2\ny,3,4\nz,5,6\n\nd,e\nw,7\n").unwrap()["refused"].to_string();
    assert_eq!(refused.matches("--header-line 6").count(), 2, "{refused}");
}

#[test]
fn one_cell_does_not_cost_its_row() {
    let numbers = format!("street,house,n\n{}Elm,12a,n.a.\nOak\n", "Ash,7,1\n".repeat(50));
    let feature = r#"{"type":"FeatureCollection","features":[{"geometry":{"type":"Point","coordinates":[1,2]}}]}"#;
    let ragged = "1,a\n2,b\n3,\"c\n4,\"d\"\n5,e,late";
    assert_all("refused", &[(&numbers, "", "[]"), (ragged, "", r#"["3: a quote is not closed"]"#)]);
    assert_all(
        "types",
        &[
            (&numbers, "", r#"["text","text","long"]"#),
            ("price,n\n12.00,1\n7.00,2", "", r#"["double","long"]"#),
            (feature, "", r#"["geo_shape"]"#),
            (r#"[{"a":1},{"a":{"b":2}}]"#, "", r#"["not indexed"]"#),
        ],
    );
}

#[test]
fn exports_keep_their_ids_their_routing_and_their_digits() {
    for (file, words, action, source) in [
        (
            r#"{"_id":"a","_routing":"r","_source":{"n":12345678901234567890123}}"#,
            "",
            r#"{"_id":"a","routing":"r"}"#,
            r#"{"n":12345678901234567890123}"#,
        ),
        (r#"{"_id":{"k":1},"n":1.10,"d":["5 Mar 2024"]}"#, "", r#"{"_id":"{\"k\":1}"}"#, r#"{"n":1.10,"d":["2024-03-05"]}"#),
        (r#"{"_id":{"$oid":"a"},"n":1}"#, "", r#"{"_id":"a"}"#, r#"{"n":1}"#),
        (r#"{"x":{"a":1}}"#, "--records *", r#"{"_id":"x"}"#, r#"{"a":1}"#),
        ("_id,_index,_score,t\na,logs,-,\"Mar 5, 2024 @ 10:15:00.000\"", "", r#"{"_id":"a"}"#, r#"{"t":"2024-03-05T10:15:00"}"#),
    ] {
        assert_eq!(load_with(file, words).unwrap()["bulk"], format!("{{\"index\":{action}}}\n{source}\n"));
    }
}

#[test]
fn a_new_field_in_a_nested_object_leaves_it_nested() {
    let lines = json!({"type": "nested", "include_in_parent": true, "properties": {"a": {"type": "long"}}});
    let plan = plan_for(&json!({"lines": lines}), r#"[{"lines":[{"a":1,"b":2}]}]"#, "");
    let expected = json!({"type": "nested", "include_in_parent": true, "properties": {"b": {"type": "long"}}});
    assert_eq!(plan.mappings["properties"], json!({"lines": expected}));
}

#[test]
fn a_value_that_does_not_fit_the_index_is_announced_and_kept_on_request() {
    let fields = json!({"house": {"type": "long", "store": true}, "day": {"type": "date"}, "paid": {"type": "boolean"}});
    let (table, documents) = ("house,day\n7,2024-03-25\n12a,2024-03-26\n", r#"[{"day":"25 Mar 2024"},{"day":"soon"}]"#);
    let converted =
        |file: &str, words: &str| plan_for(&fields, file, words).conversions[0].read(file.as_bytes(), true, &options(words)).unwrap();
    for (file, words, kept) in [(table, "--ignore-malformed house", r#""house":"12a""#), (documents, "--ignore-malformed day", "soon")] {
        assert!(matches!(converted(file, "").refusals[..], [Refusal { is_misfit: true, .. }]), "{file}");
        assert!(converted(file, words).items[1].bulk.contains(kept), "{file}");
    }
    let (strict, lenient) = (plan_for(&fields, table, ""), plan_for(&fields, table, "--ignore-malformed house"));
    assert!(strict.questions.is_empty() && lenient.warnings.is_empty());
    assert_eq!(strict.warnings[0].choices, [("ignore-malformed".to_owned(), "house".to_owned())]);
    assert_eq!(strict.mappings["properties"], json!({}));
    assert_eq!(lenient.mappings["properties"], json!({"house": {"type": "long", "store": true, "ignore_malformed": true}}));
    let boolean = plan_for(&fields, r#"[{"paid":"yes"}]"#, "--ignore-malformed paid");
    assert_eq!(boolean.warnings[0].text, "[paid] is boolean, which cannot ignore malformed values");
}

#[test]
fn an_index_that_exists_decides_without_a_question() {
    let day = json!({"type": "date", "format": "yyyy/MM/dd"});
    let house = json!({"type": "long", "ignore_malformed": true});
    let mapping = json!({"properties": {"n": {"type": "long"}, "house": house, "lat": {"type": "double"}, "day": day, "results": {"properties": {}}}});
    for (file, words, expected) in [
        ("n;lat;price;new\n1.234;52.52;12,5;1.234", "", json!({"n": 1234, "lat": 52.52, "price": 12.5, "new": "1.234"})),
        ("n,day\n12.00,03.05.2024", "--date-format day=MM.dd.yyyy", json!({"n": 12, "day": "2024/03/05"})),
        ("n,house\n1,12a", "", json!({"n": 1, "house": "12a"})),
        (r#"{"results":[{"a":1}]}"#, "", json!({"results": [{"a": 1}]})),
    ] {
        assert_eq!(loaded_into(&mapping, file.as_bytes(), 1 << 20, &options(words)).unwrap()["documents"], json!([expected]));
    }
}
